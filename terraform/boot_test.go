package terraform_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var graphEdge = regexp.MustCompile(`"(\S+)" -> "(\S+)"`)

// A machine's first boot downloads from S3 and calls AWS, so it must start after the routes there exist.
func TestMachinesWaitForTheNetwork(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.mustRun(t, "aws", "init", "-no-color", "-backend=false")
	graph, err := b.run("aws", "graph")
	if err != nil {
		t.Fatalf("%v\n%s", err, graph)
	}
	needs := map[string][]string{}
	for _, edge := range graphEdge.FindAllStringSubmatch(graph, -1) {
		needs[edge[1]] = append(needs[edge[1]], edge[2])
	}
	for machine, module := range map[string]string{
		"module.etcd.aws_instance.member":           "module.etcd",
		"module.hosts.aws_autoscaling_group.this":   "module.hosts.module.launch",
		"module.control.aws_autoscaling_group.this": "module.control.module.launch",
	} {
		before := []string{machine}
		for i := 0; i < len(before); i++ {
			for _, next := range needs[before[i]] {
				if !slices.Contains(before, next) {
					before = append(before, next)
				}
			}
		}
		for _, want := range []string{
			"module.network.aws_vpc_endpoint.s3", "module.network.aws_vpc_endpoint.interface",
			"module.network.aws_vpc_security_group_ingress_rule.endpoints", "module.network.aws_route.nat",
			"module.network.aws_route_table_association.private", "module.network.aws_route_table_association.public",
			module + ".aws_vpc_security_group_egress_rule.aws",
		} {
			if !slices.Contains(before, want) {
				t.Errorf("%s does not wait for %s", machine, want)
			}
		}
	}
}

const oneMachine = `
module "machine" {
  source            = "../aws/modules/machine"
  region            = "eu-central-1"
  user              = "etcd"
  binaries          = { etcd = { url = "s3://artifacts/etcd", sha256 = "00" } }
  certificate       = { ca_arn = "arn:ca", template_arn = "arn:template" }
  environment       = {}
  files             = {}
  units             = ["etcd.service"]
  issuer            = true
  log_group         = "g"
  logs              = {}
  metrics_namespace = "n"
}

output "files" {
  value = module.machine.files
}
`

// failsTwice stands in for a program. Each of its command lines fails twice, then succeeds and is logged.
const failsTwice = `#!/bin/bash
call="${0##*/} $*"
echo "$call" >>"$ROOT/tried"
[ "$(grep -cxF "$call" "$ROOT/tried")" -gt 2 ] || exit 1
echo "$call" >>"$ROOT/done"
`

// machineRoot is a directory with a machine's files, whose scripts refer to that directory only.
type machineRoot string

func newMachineRoot(t *testing.T) machineRoot {
	t.Helper()
	b := newBench(t)
	write(t, filepath.Join(b.dir, "probe/main.tf"), oneMachine)
	b.mustRun(t, "probe", "init", "-no-color", "-backend=false")
	b.mustRun(t, "probe", "apply", "-auto-approve", "-no-color")
	output, err := b.run("probe", "output", "-json", "files")
	var files map[string]string
	if err != nil || json.Unmarshal([]byte(output), &files) != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	root := machineRoot(t.TempDir())
	absolute := regexp.MustCompile(`/usr/local/|/opt/|/etc/redoubt|/var/log/`)
	for path, content := range files {
		root.install(t, path, absolute.ReplaceAllString(content, string(root)+"$0"))
	}
	return root
}

func (r machineRoot) install(t *testing.T, path, content string) {
	t.Helper()
	path = filepath.Join(string(r), path)
	write(t, path, content)
	if err := os.Chmod(path, 0o755); err != nil {
		t.Fatal(err)
	}
}

func (r machineRoot) run(script string) (string, error) {
	env := []string{"ROOT=" + string(r), "PATH=" + string(r) + "/bin:" + os.Getenv("PATH")}
	return try(env, "bash", filepath.Join(string(r), "usr/local/lib/redoubt", script))
}

// TestFirstBoot is not parallel: a script cannot be executed while a process that another test is
// starting still holds it open for writing.
func TestFirstBoot(t *testing.T) {
	root := newMachineRoot(t)
	root.install(t, "bin/sleep", "#!/bin/bash\n")

	t.Run("a failed metadata request fails the step", func(t *testing.T) {
		root.install(t, "bin/curl", "#!/bin/bash\n[[ $* != *availability-zone ]] && echo value\n")
		if output, err := root.run("metadata"); err == nil {
			t.Errorf("it succeeds without a zone: %s", output)
		}
		root.install(t, "bin/curl", "#!/bin/bash\necho value\n")
		if output, err := root.run("metadata"); err != nil || !strings.Contains(readFile(t, string(root), "etc/redoubt/instance.env"), "INSTANCE_AZ=value\n") {
			t.Errorf("%v: %s", err, output)
		}
	})

	t.Run("every step is retried", func(t *testing.T) {
		root.install(t, "bin/id", "#!/bin/bash\nexit 1\n")
		for _, program := range []string{
			"bin/dnf", "bin/systemctl", "bin/useradd", "opt/aws/amazon-cloudwatch-agent/bin/amazon-cloudwatch-agent-ctl",
			"usr/local/lib/redoubt/metadata", "usr/local/lib/redoubt/fetch", "usr/local/lib/redoubt/issuer",
		} {
			root.install(t, program, failsTwice)
		}
		output, err := root.run("boot")
		if err != nil || !strings.Contains(output, "logrotate failed with status 1") {
			t.Fatalf("%v\n%s", err, output)
		}
		order := regexp.MustCompile(`(?s)^metadata .*\nfetch .*\nuseradd .*\ndnf .*redoubt-certificate.service\n.*agent-ctl .*\nissuer .*` +
			`--now etcd.service\nsystemctl disable redoubt-boot.service\n$`)
		if done := readFile(t, string(root), "done"); !order.MatchString(done) {
			t.Errorf("the steps that succeeded:\n%s", done)
		}
	})
}
