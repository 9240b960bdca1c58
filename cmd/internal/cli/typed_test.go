package cli

import (
	"strings"
	"testing"
)

// A value means the same on the command line, in a variable and in both kinds of file.
func TestValuesAsTyped(t *testing.T) {
	for _, c := range [][3]string{
		{"etcd", "http://a:1, http://b:2 ,", "http://a:1,http://b:2"}, {"lease-ttl", "2 S", "2s"}, {"lease-ttl", "500MS", "500ms"},
		{"snapshot-age", "1.5d 30 min", "36h30m"}, {"maxmemory", "1 GiB", "1073741824"}, {"maxmemory-policy", "AllKeys-LRU", "allkeys-lru"},
		{"encryption-key", ",", ","}, {"store-path-style", "Yes", "true"}, {"requirepass", "Yes, 2 S ", "Yes, 2 S "},
	} {
		flag, typed := c[0], c[1]
		want, _, _ := nodeFrom(t, []string{"--" + flag + "=" + c[2]}, nil, "")
		same := func(got *nodeOptions, _ *sources, err error) {
			t.Helper()
			if diff := differ(*want, *got); err != nil || diff != "" {
				t.Errorf("%s %q: %v %s", flag, typed, err, diff)
			}
		}
		same(nodeFrom(t, typedArgs(newRoot(), []string{"node", "--" + flag + "=" + typed}), nil, ""))
		same(nodeFrom(t, nil, map[string]string{envName(flag): typed}, ""))
		same(nodeFrom(t, nil, nil, flag+": '"+typed+"'"))
		same(nodeFrom(t, nil, nil, flag+" '"+typed+"'"))
	}
	const untouched = " --requirepass --lease-ttl=2S -- --lease-ttl=2S"
	if got := strings.Join(typedArgs(newRoot(), strings.Fields("node --etcd a, b"+untouched)), " "); got != "node --etcd a,b"+untouched {
		t.Error(got)
	}
}

func TestFlagMistakes(t *testing.T) {
	for arg, want := range map[string]string{
		"--maxmemroy=1": "did you mean --maxmemory?", "--Node_ID=a": "did you mean --node-id?", "-cluster=a": "did you mean --cluster?",
		"--shard=many": `--shard: "many" is not a whole number`, "--shard=99999999999999999999": "too large",
		"--lease-ttl=10": "with its unit", "--snapshot-age=1M": "with its unit", "--lease-ttl=1 5s": "with its unit", "--managed-users=maybe": "yes or no",
	} {
		if _, stderr, code := cli(t, "node", arg); code != exitUsage || !strings.Contains(stderr, want) || strings.Contains(stderr, "strconv") {
			t.Errorf("%s: exit code %d, %s", arg, code, stderr)
		}
	}
}
