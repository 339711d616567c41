COMMENT =	multiplexer for signed DNS updates

DISTNAME =	ddns-mux-0.2.0
CATEGORIES =	net

# There is no download site: copy the tarball from "make dist" to ${DISTDIR},
# then run "make makesum".
SITES =		https://ddns-mux.invalid/

# ISC
PERMIT_PACKAGE =	Yes

WANTLIB +=	c config crypto pthread

BUILD_DEPENDS =	devel/cmocka
LIB_DEPENDS =	devel/libconfig

SEPARATE_BUILD =	Yes
CONFIGURE_STYLE =	gnu
CONFIGURE_ARGS =	--runstatedir=/var/run --with-user=_ddnsmux \
			--with-state-dir=/var/db/ddns-mux
TEST_TARGET =		check

.include <bsd.port.mk>
