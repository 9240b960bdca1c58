package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// says runs a command line once, and checks its exit code and that its output matches a pattern.
func says(t *testing.T, code int, pattern, line string, more ...string) {
	t.Helper()
	stdout, stderr, got := cli(t, append(strings.Fields(line), more...)...)
	if got != code || !regexp.MustCompile(pattern).MatchString(stdout+stderr) {
		t.Errorf("%s: want exit code %d and %q, got %d and\n%s%s", line, code, pattern, got, stdout, stderr)
	}
}

func TestHelpHasNoFormerSpelling(t *testing.T) {
	t.Parallel()
	former := regexp.MustCompile(`redoubt \S+ rm\b|snapshot create.*--name`)
	if found := former.FindAllString(renderReference(t, newRoot()), -1); found != nil {
		t.Errorf("the help has %q", found)
	}
}

func TestVerbsRefuseFlagsOfTheOtherRoute(t *testing.T) {
	t.Parallel()
	unused := testenv.FreeAddr(t) // no line gets as far as a connection
	api, direct := " --cluster c --token t --api https://"+unused, " --cluster c --store s3://b --store-endpoint http://"+unused+" --etcd http://"+unused
	from := " --from redis://" + unused
	for line, want := range map[string]string{
		"snapshot create a --at -1m" + api:         "--at does not work through the control plane",
		"snapshot create" + api:                    "needs a name",
		"snapshot create a --name b" + api:         "one snapshot name",
		"snapshot create a --tags a=b" + direct:    "--tags needs the control plane",
		"snapshot delete a --force" + api:          "--force does not work",
		"snapshot update a" + api:                  "nothing to update",
		"switchover --timeout 0s" + api:            "greater than 0",
		"promote --shard 1" + api:                  "omit --shard",
		"standby create --mirror-store e" + direct: "--mirror-store needs the control plane",
		"import --replace" + from + api:            "--replace does not work",
		"import --background" + from + direct:      "--background needs the control plane",
		"import --background --switch" + from:      "only starts",
		"import --status --cancel" + api:           "changes nothing",
		"import --switch" + direct:                 "specify the source",
		"import --end --cancel" + direct:           "cannot be combined",
		"failover --token t" + direct:              "one or the other",
		"recover --allow-data-loss" + direct:       "--allow-data-loss needs --all",
	} {
		says(t, exit.Usage, want, line)
	}
}
