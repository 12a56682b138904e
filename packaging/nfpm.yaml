# Contents of the .deb and .rpm packages. packaging/pack sets the variables.
name: quoll
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: database
priority: optional
maintainer: The Quoll authors
license: Apache-2.0
description: |
  ZooKeeper-compatible coordination service
  A drop-in replacement for the Apache ZooKeeper server, with a command-line
  client, a simulator and test tools.
contents:
  - src: ${TREE}
    dst: /
    type: tree
    expand: true
  - src: packaging/zoo.cfg
    dst: /etc/quoll/zoo.cfg
    type: config|noreplace
    file_info:
      mode: 0644
scripts:
  postinstall: packaging/scripts/postinstall
  preremove: packaging/scripts/preremove
  postremove: packaging/scripts/postremove
rpm:
  buildhost: localhost # the real name would make the package depend on the machine
overrides:
  deb:
    depends: [bash, passwd]
  rpm:
    depends: [bash, findutils, shadow-utils, util-linux]
