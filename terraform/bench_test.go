package terraform_test

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/test/awsstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The test program is the provider, too: terraform starts it as such.
func TestMain(m *testing.M) {
	if awsstub.StartedByTerraform() {
		if err := awsstub.Serve(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

const schemaFile = "../.tools/aws-schema.json"

// loadSchema parses the AWS provider's large schema once for all tests.
var loadSchema = sync.OnceValues(func() (*awsstub.Schema, error) { return awsstub.Load(schemaFile) })

// bench is a copy of this folder with a terraform that finds the stub.
type bench struct {
	terraform   string // path of the CLI
	dir         string
	environment []string
}

func newBench(t *testing.T) *bench {
	t.Helper()
	terraform := testenv.Tool(t, "terraform")
	schema, err := loadSchema()
	if err != nil {
		t.Fatalf("%v; scripts/aws-schema brings it", err)
	}
	b := &bench{terraform: terraform, dir: filepath.Join(t.TempDir(), "terraform")}
	text := b.copyTree(t)
	used := schema.Only(typesIn(text, "resource"), typesIn(text, "data"))
	root := t.TempDir()
	served := filepath.Join(root, "schema.json")
	if err := used.Save(served); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	b.environment = append(os.Environ(), awsstub.SchemaVariable+"="+served,
		"GORACE=atexit_sleep_ms=0") // or the stub, when built with the race detector, ends a second late
	b.useProvider(t, self, schema.Version)
	return b
}

// useProvider makes terraform run a program as that version of hashicorp/aws.
func (b *bench) useProvider(t *testing.T, program, version string) {
	t.Helper()
	root := t.TempDir()
	mirror := filepath.Join(root, "mirror")
	b.placeProvider(t, mirror, version)
	config := filepath.Join(root, "terraform.rc")
	write(t, config, fmt.Sprintf("disable_checkpoint = true\nprovider_installation {\n  filesystem_mirror {\n    path = %q\n  }\n}\n", mirror))
	b.environment = append(b.environment,
		"TF_CLI_CONFIG_FILE="+config, "TF_IN_AUTOMATION=1", "TF_INPUT=0", "CHECKPOINT_DISABLE=1", "PROVIDER_PROGRAM="+program,
		"GOGC=400") // terraform and the provider are short-lived, and otherwise spend much of their time collecting garbage
}

// copyTree copies the modules, so that terraform leaves nothing beside them, and
// returns the text of all configurations.
func (b *bench) copyTree(t *testing.T) string {
	t.Helper()
	var text strings.Builder
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			if err == nil && entry.Name() == ".terraform" {
				return fs.SkipDir
			}
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if filepath.Ext(path) == ".tf" {
			text.Write(content)
		}
		write(t, filepath.Join(b.dir, path), string(content))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return text.String()
}

var blockHeader = regexp.MustCompile(`(?m)^(resource|data) "(aws_\w+)"`)

func typesIn(text, keyword string) []string {
	var names []string
	for _, m := range blockHeader.FindAllStringSubmatch(text, -1) {
		if m[1] == keyword {
			names = append(names, m[2])
		}
	}
	return names
}

func (b *bench) placeProvider(t *testing.T, mirror, version string) {
	t.Helper()
	program := filepath.Join(mirror, "registry.terraform.io/hashicorp/aws", version,
		runtime.GOOS+"_"+runtime.GOARCH, "terraform-provider-aws_v"+version)
	if err := os.MkdirAll(filepath.Dir(program), 0o755); err != nil {
		t.Fatal(err)
	}
	// Terraform hashes the provider's file on every command, so that is a short script and not the large program.
	if err := os.WriteFile(program, []byte("#!/bin/sh\nexec \"$PROVIDER_PROGRAM\" \"$@\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

// run runs terraform in a folder of the copy.
func (b *bench) run(folder string, args ...string) (string, error) {
	command := exec.Command(b.terraform, args...)
	command.Dir = filepath.Join(b.dir, folder)
	command.Env = b.environment
	output, err := command.CombinedOutput()
	return string(output), err
}

func (b *bench) mustRun(t *testing.T, folder string, args ...string) {
	t.Helper()
	if output, err := b.run(folder, args...); err != nil {
		t.Fatalf("terraform %s in %s: %v\n%s", strings.Join(args, " "), folder, err, output)
	}
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
