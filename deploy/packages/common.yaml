# The beginning of each package's nfpm.yaml. scripts/pack lays out the files that they name.
arch: ${ARCH}
version: ${VERSION}
section: database
maintainer: Redoubt maintainers
umask: 0o022
scripts:
  postinstall: postinstall
  preremove: preremove
  postremove: postremove
deb:
  compression: @DEB_COMPRESSION@
rpm:
  compression: @RPM_COMPRESSION@
  buildhost: localhost
