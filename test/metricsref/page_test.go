package metricsref

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite "+page)

const page = "../../docs/reference/metrics.md"

const preamble = "# Metrics\n\n" +
	"<!-- Generated from the collectors: go test ./test/metricsref -update -->\n\n" +
	"Nodes, agents and control planes serve these Prometheus metrics at `/metrics` on the address of `--metrics-listen`,\n" +
	"along with the usual `go_` and `process_` metrics. A series with a label such as `op` or `reason` appears when\n" +
	"it is first counted, so failure counters are absent until the first failure.\n\n" +
	"The [alert rules](../../deploy/monitoring/alerts.yml) also record `redoubt:role` and `redoubt:applied_seq`, which add the\n" +
	"`shard` label of `redoubt_node_info` to `redoubt_role` and `redoubt_applied_seq`. `redoubt:slots` and\n" +
	"`redoubt:dataset_bytes` have one series per shard, with its primary's `redoubt_slots` and `redoubt_dataset_bytes`.\n"

// sections are in page order. A metric belongs to the last one whose prefix it has.
var sections = []struct{ prefix, title, intro string }{
	{"redoubt_", "Node", "Served by `redoubt node`. The `op` label of the etcd metrics is one of `append`, `campaign`, `trim`, `compact`, `renew`,\n" +
		"`grant`, `revoke`, `read` and `put`. The `error` label is one of `BUSY`, `LOADING`, `LOGFULL`, `NOAUTH`, `NOPERM`, `OOM`,\n" +
		"`READONLY`, `WRONGPASS` and `other`. The control plane also serves `redoubt_audit_dropped_total`."},
	{"redoubt_forwarded_", "Forwarded connections", "Served by the process that forwards a client: `redoubt node`, or `redoubt relay` without the labels `cluster` and `node`."},
	{"redoubt_relay_", "Relay", "Served by `redoubt relay --nodes`."},
	{"redoubt_mirror_", "Mirror", "Served by `redoubt mirror`, and by a control plane that mirrors clusters."},
	{"redoubt_agent_", "Agent", "Served by `redoubt agent`."},
	{"redoubt_control_", "Control plane", "Served by the `redoubt control` process that is the leader. The access policy metrics exist only on AWS, when the\n" +
		"control plane manages the hosts' S3 access point."},
	{"redoubt_probe_", "Probes", "Served by every `redoubt server`, two ports above `--metrics-listen`. See [Availability](../operating/availability.md)."},
	{"redoubt_health_", "Server", "Served by every `redoubt server`, two ports above `--metrics-listen`, along with the `etcd_` metrics of its etcd member."},
	{"redoubt_certificate_", "Certificates", "Served by every process for its certificate files: `certificate` is the setting, and `name` the path. In a CA file, the CA that\n" +
		"expires last counts. The leading control plane adds `cluster-ca` and `cluster-endpoint`, with the cluster as `name`. The\n" +
		"certificate that a node presents to clients has `redoubt_tls_certificate_not_after_seconds` instead."},
}

func TestReferencePage(t *testing.T) {
	metrics := collect(t)
	rows := make([]string, len(sections))
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		m, section := metrics[name], -1
		for i, s := range sections {
			if strings.HasPrefix(name, s.prefix) {
				section = i
			}
		}
		if section < 0 || m.kind == "" || m.help == "" {
			t.Fatalf("%s needs the prefix redoubt_, a known type and a help text: %+v", name, m)
		}
		var labels []string
		for _, label := range m.labels {
			labels = append(labels, "`"+label+"`")
		}
		rows[section] += fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, m.kind, strings.Join(labels, ", "), m.help)
	}
	want := preamble
	for i, s := range sections {
		want += fmt.Sprintf("\n## %s\n\n%s\n\n| metric | type | labels | description |\n|---|---|---|---|\n%s", s.title, s.intro, rows[i])
	}
	if *update {
		must(t, os.WriteFile(page, []byte(want), 0o644))
	}
	if got, err := os.ReadFile(page); err != nil || string(got) != want {
		t.Errorf("%s is stale (%v): run go test ./test/metricsref -update", page, err)
	}
}
