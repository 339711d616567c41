COMMENT =	multiplexer for signed DNS updates

DISTNAME =	ddns-mux-1.4.0
CATEGORIES =	net

# There is no download site: copy the tarball from "make dist" to ${DISTDIR},
# then run "make makesum".
SITES =		https://ddns-mux.invalid/

# ISC
PERMIT_PACKAGE =	Yes

WANTLIB +=	c config crypto jansson ldns pthread

LIB_DEPENDS =	devel/jansson \
		devel/libconfig \
		net/ldns,-main
TEST_DEPENDS =	devel/cmocka

SEPARATE_BUILD =	Yes
CONFIGURE_STYLE =	gnu
CONFIGURE_ARGS =	--runstatedir=/var/run --with-user=_ddnsmux \
			--with-state-dir=/var/db/ddns-mux --with-jansson \
			--with-ldns
# cmocka may be installed only after configure has run.
CONFIGURE_ENV =		CMOCKA_CFLAGS=-I${LOCALBASE}/include \
			CMOCKA_LIBS="-L${LOCALBASE}/lib -lcmocka"
TEST_TARGET =		check

# The UID and GID in pkg/PLIST are not reserved yet: check that they are still
# free in infrastructure/db/user.list, and add them there.

post-install:
	${INSTALL_DATA_DIR} ${PREFIX}/share/examples/ddns-mux
	mv ${PREFIX}/share/doc/ddns-mux/ddns-mux.conf.example \
	    ${PREFIX}/share/examples/ddns-mux

.include <bsd.port.mk>
