# The .deb. The script dist sets the variables.
name: netbank
version: ${VERSION}
arch: ${ARCH}
section: net
maintainer: ${MAINTAINER}
license: Apache-2.0
description: |-
  net-banking front end for payments at shops
  netbank serves sign-in and confirmation in front of a core banking system,
  and admits only as many payments as the core can finish. netbank-lab has a
  demo, a simulated core and a test payment.
contents:
  - {src: "${TREE}/usr", dst: /usr, type: tree, expand: true}
scripts:
  postinstall: deploy/package/postinst
  preremove: deploy/package/prerm
  postremove: deploy/package/postrm
