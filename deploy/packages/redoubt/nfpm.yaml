name: redoubt
description: |-
  Redis-compatible database that never loses acknowledged writes
  The server, the node, the host agent, the control plane and the command line.
depends: [systemd, ca-certificates]
suggests: [redoubt-etcd]
contents:
  - {src: programs/redoubt, dst: /usr/bin/redoubt, file_info: {mode: 0o755}}
  - {src: "*.service", dst: /usr/lib/systemd/system/}
  - {src: sysusers.conf, dst: /usr/lib/sysusers.d/redoubt.conf}
  - {src: tmpfiles.conf, dst: /usr/lib/tmpfiles.d/redoubt.conf}
  - {src: env, dst: /etc/redoubt/env, type: config|noreplace, file_info: {mode: 0o600}}
  - {src: server.yaml, dst: /etc/redoubt/server.yaml, type: config|noreplace}
  - {src: node.yaml, dst: /etc/redoubt/node.yaml, type: config|noreplace}
  - {src: agent.yaml, dst: /etc/redoubt/agent.yaml, type: config|noreplace}
  - {src: control.yaml, dst: /etc/redoubt/control.yaml, type: config|noreplace}
  - {src: mirror.yaml, dst: /etc/redoubt/mirror.yaml, type: config|noreplace}
  - {src: needrestart.conf, dst: /etc/needrestart/conf.d/redoubt.conf, type: config|noreplace}
  - {src: share/bash, dst: /usr/share/bash-completion/completions/redoubt}
  - {src: share/fish, dst: /usr/share/fish/vendor_completions.d/redoubt.fish}
  - {src: share/zsh, dst: /usr/share/zsh/vendor-completions/_redoubt, packager: deb}
  - {src: share/zsh, dst: /usr/share/zsh/site-functions/_redoubt, packager: rpm}
  - {dst: /usr/share/redoubt, type: dir}
  - {src: stop-nodes, dst: /usr/share/redoubt/stop-nodes, file_info: {mode: 0o755}}
  - {src: share/monitoring, dst: /usr/share/redoubt/monitoring, type: tree}
  - {src: share/docs, dst: /usr/share/doc/redoubt, type: tree}
  - {src: programs/NOTICES, dst: /usr/share/doc/redoubt/NOTICES, file_info: {mode: 0o644}}
