//go:build aws

package terraform_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

const providerOverride = `
provider "aws" {
  skip_metadata_api_check = true
  s3_use_path_style       = true
  max_retries             = 2
}
`

// motoRun is an example with the real AWS provider, and a moto of its own in place of AWS.
type motoRun struct {
	t      *testing.T
	bench  *bench
	folder string
	python string
}

var testVariables = regexp.MustCompile(`(?ms)^variables \{\n(.*?)^\}`)

// newMotoRun gives the example the variables of its own terraform test.
func newMotoRun(t *testing.T, folder string) *motoRun {
	t.Helper()
	testenv.RequireOffline(t)
	tools := filepath.Join(testenv.Root(t), ".tools")
	providers, _ := filepath.Glob(tools + "/aws-provider/plugins/*/hashicorp/aws/*/*/terraform-provider-aws_v*")
	if len(providers) != 1 {
		t.Fatalf("want one AWS provider, found %q: run `make aws`", providers)
	}
	b := &bench{terraform: testenv.Tool(t, "terraform"), dir: t.TempDir()}
	r := &motoRun{t: t, bench: b, folder: folder, python: filepath.Join(tools, "moto/bin/python")}
	port := strconv.Itoa(testenv.FreePort(t))
	access := []string{
		"AWS_ENDPOINT_URL=http://localhost:" + port, "AWS_REGION=eu-central-1", "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test",
		"AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
	}
	moto := testenv.Start(t, testenv.Command{Name: "moto", Path: r.python, Dir: "testdata/moto", Args: []string{"server.py", port}, Env: access})
	err := moto.Ready(5*time.Minute, func(context.Context) error {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	if err != nil {
		t.Fatal(err)
	}
	b.environment = testenv.Env(access...)
	b.useProvider(t, providers[0], strings.TrimPrefix(filepath.Base(providers[0]), "terraform-provider-aws_v"))
	b.copyTree(t)
	r.write("provider_override.tf", providerOverride)
	r.write("terraform.tfvars", testVariables.FindStringSubmatch(readFile(t, folder, "tests/example.tftest.hcl"))[1])
	return r
}

func (r *motoRun) write(name, content string) {
	write(r.t, filepath.Join(r.bench.dir, r.folder, name), content)
}

// output runs a program in the example's folder.
func (r *motoRun) output(program string, args ...string) []byte {
	r.t.Helper()
	var stderr strings.Builder
	command := exec.Command(program, args...)
	command.Dir, command.Env, command.Stderr = filepath.Join(r.bench.dir, r.folder), r.bench.environment, &stderr
	output, err := command.Output()
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", command, err, &stderr)
	}
	return output
}

var summary = regexp.MustCompile(`(?m)^(Plan:|No changes|\w+ complete!).*`)

// terraform also fails the test on a warning, such as that for a deprecated argument.
func (r *motoRun) terraform(command string, args ...string) {
	r.t.Helper()
	flags := []string{command, "-no-color"}
	if command != "init" {
		flags = append(flags, "-parallelism=50") // most of the time goes to the provider's fixed delays
	}
	start := time.Now()
	output := string(r.output(r.bench.terraform, append(flags, args...)...))
	r.t.Logf("terraform %s (%v) %s", command, time.Since(start).Round(time.Second), summary.FindString(output))
	if _, warning, found := strings.Cut(output, "\nWarning: "); found && command != "init" { // init warns about the local provider
		r.t.Errorf("terraform %s warns: %s", command, warning)
	}
}

func (r *motoRun) account(command string) []byte {
	r.t.Helper()
	return r.output(r.python, filepath.Join(r.bench.dir, "testdata/moto/account.py"), command)
}

// machines returns the tags of instances, disks, groups and launch templates, as moto reports them.
func (r *motoRun) machines() (tags map[string]map[string]string) {
	r.t.Helper()
	if err := json.Unmarshal(r.account("machines"), &tags); err != nil {
		r.t.Fatal(err)
	}
	return tags
}

// plan returns the sorted kinds of planned changes: "TYPE.ARGUMENT" for an update in place,
// "replace TYPE.ARGUMENT", or "ACTION TYPE". It leaves out values that are unknown until the apply.
func (r *motoRun) plan() []string {
	r.t.Helper()
	r.terraform("plan", "-out=plan")
	var plan struct {
		Changes []struct {
			Type   string
			Change struct {
				Actions       []string
				Before, After map[string]any
				ReplacePaths  [][]any `json:"replace_paths"`
			}
		} `json:"resource_changes"`
	}
	if err := json.Unmarshal(r.output(r.bench.terraform, "show", "-json", "plan"), &plan); err != nil {
		r.t.Fatal(err)
	}
	kinds := map[string]bool{}
	for _, resource := range plan.Changes {
		switch c := resource.Change; {
		case len(c.ReplacePaths) > 0:
			for _, path := range c.ReplacePaths {
				kinds[fmt.Sprint("replace ", resource.Type, ".", path[0])] = true
			}
		case c.Actions[0] == "update":
			for name, value := range c.After {
				if !reflect.DeepEqual(value, c.Before[name]) {
					kinds[resource.Type+"."+name] = true
				}
			}
		case c.Actions[0] != "no-op":
			kinds[c.Actions[0]+" "+resource.Type] = true
		}
	}
	return slices.Sorted(maps.Keys(kinds))
}

// planOnly fails the test if the plan has changes other than the allowed ones and motoDrift.
func (r *motoRun) planOnly(allowed ...string) {
	r.t.Helper()
	got := slices.DeleteFunc(r.plan(), func(kind string) bool { return slices.Contains(motoDrift, kind) || slices.Contains(allowed, kind) })
	if len(got) > 0 {
		r.t.Errorf("unexpected changes %q in:\n%s", got, r.output(r.bench.terraform, "show", "-no-color", "plan"))
	}
}
