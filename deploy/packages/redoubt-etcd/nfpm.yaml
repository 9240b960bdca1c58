name: redoubt-etcd
description: |-
  etcd in the version and with the settings that Redoubt is tested with
  It can be installed alongside the system's own etcd.
depends: [systemd]
contents:
  - {dst: /usr/lib/redoubt-etcd, type: dir}
  - {src: programs/etcd, dst: /usr/lib/redoubt-etcd/etcd, file_info: {mode: 0o755}}
  - {src: programs/etcdctl, dst: /usr/bin/redoubt-etcdctl, file_info: {mode: 0o755}}
  - {src: "*.service", dst: /usr/lib/systemd/system/}
  - {src: sysusers.conf, dst: /usr/lib/sysusers.d/redoubt-etcd.conf}
  - {src: tmpfiles.conf, dst: /usr/lib/tmpfiles.d/redoubt-etcd.conf}
  - {src: env, dst: /etc/redoubt-etcd/env, type: config|noreplace}
  - {src: needrestart.conf, dst: /etc/needrestart/conf.d/redoubt-etcd.conf, type: config|noreplace}
  - {dst: /usr/share/doc/redoubt-etcd, type: dir}
  - {src: share/docs/operating/by-hand.md, dst: /usr/share/doc/redoubt-etcd/by-hand.md}
  - {src: programs/NOTICES, dst: /usr/share/doc/redoubt-etcd/NOTICES, file_info: {mode: 0o644}}
