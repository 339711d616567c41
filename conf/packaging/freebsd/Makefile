PORTNAME=	ddns-mux
DISTVERSION=	1.4.0
CATEGORIES=	dns
# There is no download site: copy the tarball from "make dist" to ${DISTDIR},
# then run "make makesum".
MASTER_SITES=	https://ddns-mux.invalid/

MAINTAINER=	ports@FreeBSD.org
COMMENT=	Multiplexer for signed DNS updates

LICENSE=	ISCL
LICENSE_FILE=	${WRKSRC}/COPYING

LIB_DEPENDS=	libconfig.so:devel/libconfig \
		libjansson.so:devel/jansson \
		libldns.so:dns/ldns
TEST_DEPENDS=	cmocka>0:sysutils/cmocka

USES=		localbase pkgconfig ssl
GNU_CONFIGURE=	yes
CONFIGURE_ARGS=	--runstatedir=/var/run --with-user=_ddnsmux \
		--with-state-dir=/var/db/ddns-mux --with-jansson --with-ldns
# cmocka may be installed only after configure has run.
CONFIGURE_ENV=	CMOCKA_CFLAGS=-I${LOCALBASE}/include \
		CMOCKA_LIBS="-L${LOCALBASE}/lib -lcmocka"
TEST_TARGET=	check

# "make install-freebsd-rc" installs the same script without the port.
USE_RC_SUBR=	ddns_mux
# To be added to UIDs and GIDs of the ports tree.
USERS=		_ddnsmux
GROUPS=		_ddnsmux

post-install:
	@${MKDIR} ${STAGEDIR}${ETCDIR} ${STAGEDIR}/var/db/ddns-mux

.include <bsd.port.mk>
