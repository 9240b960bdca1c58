package placement

import (
	"strings"
	"testing"
	"time"
)

func TestMayFollow(t *testing.T) {
	cores := map[string]int{"a": 3, "b": 3, "c": 3, "s": 1, "o": 0}
	// Each cluster is the hosts of its nodes, oldest first; ! marks an explicit one.
	for clusters, want := range map[string]string{
		"ab ab ab": "yyn", "ab bc ca ab": "yyyn", "as as ab": "yny", "ao ao": "yn", "ax bx cx": "yyy", "ab ab !ab": "yny", "!s !s s": "yyn",
	} {
		var all []Follower
		for i, text := range strings.Fields(clusters) {
			hosts, explicit := strings.CutPrefix(text, "!")
			all = append(all, Follower{Cluster: string(rune('z' - i)), Created: time.Unix(int64(i), 0), Hosts: strings.Split(hosts, ""), Explicit: explicit})
		}
		for i, f := range all {
			if got := MayFollow(f, all, cores); got != (want[i] == 'y') {
				t.Errorf("%s: cluster %d: %v", clusters, i, got)
			}
		}
	}
}
