package engine_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// clusterScanFrom returns the sorted keys from a cursor to the end, or the error.
func clusterScanFrom(t *testing.T, c *commandtest.Client, cursor, options string) (keys []string) {
	t.Helper()
	for range 1000 {
		reply, err := commandtest.Parse(c.Do(append([]string{"CLUSTERSCAN", cursor}, strings.Fields(options)...)...))
		if err != nil {
			t.Fatal(err)
		} else if reply.Type == '-' {
			return []string{reply.Text}
		}
		for _, key := range reply.Elems[1].Elems {
			keys = append(keys, key.Text)
		}
		if cursor = reply.Elems[0].Text; cursor == "0" {
			slices.Sort(keys)
			return keys
		}
	}
	t.Fatalf("the scan with %q does not end", options)
	return nil
}

func TestClusterScanEqualsValkey(t *testing.T) {
	n := clusterPrimary(t)
	valkey := testenv.Valkey9.Start(t, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(testenv.FreePort(t)))
	ours, theirs := commandtest.Dial(t, n.ln.ClusterAddr()), commandtest.Dial(t, valkey.Addr)
	theirs.Do("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	testenv.Eventually(t, testenv.Patience, "Valkey to serve its slots", func(context.Context) error {
		if info := string(theirs.Do("CLUSTER", "INFO")); !strings.Contains(info, "cluster_state:ok") {
			return errors.New(info)
		}
		return nil
	})
	same := func(requests string) {
		t.Helper()
		for request := range strings.SplitSeq(requests, ";") {
			if got, want := string(ours.Do(strings.Fields(request)...)), string(theirs.Do(strings.Fields(request)...)); got != want {
				t.Errorf("%s: got %q, want %q", request, got, want)
			}
		}
	}
	same("CLUSTERSCAN;CLUSTERSCAN 0-{06S}-0;SET b 1;SET {06S}first 1;SET {6ZJ}last 1;SET {}x 1")
	for i := range 40 {
		same(fmt.Sprintf("SET {a}%d 1;SADD set%[1]d 1;CLUSTERSCAN 0 SLOT %d", i, i*419))
	}
	const cursors = ";0;00;1;x;0-{06S}-0;0-{b}-0;0-{6ZJ}-0;other-{a}-16384;-{a}-0;{a}-0;0-{a}-;0-{a}-x;0-{a}--1;0-{a}-+1;0-{a}-01;" +
		"0-{a}-18446744073709551616;0-{a-b}-0;0-x{a}y-0;0-{a}-0-0"
	for options := range strings.SplitSeq(";COUNT 3;COUNT 0;COUNT x;COUNT;x;TYPE SET;TYPE hash;TYPE x;TYPE;NOVALUES;NOSCORES;"+
		"SLOT 0;SLOT 15495;SLOT 16383;SLOT 16384;SLOT -1;SLOT x;SLOT;SLOT 1 SLOT x;MATCH;MATCH *1;MATCH b;MATCH {a}1*;MATCH {?}*;MATCH {}*;"+
		"MATCH {a}* MATCH *;MATCH {a}* SLOT 0;MATCH b SLOT 15495;MATCH {a}* SLOT 15495", ";") {
		same("CLUSTERSCAN 0 " + options)
		for cursor := range strings.SplitSeq(cursors, ";") {
			if got, want := clusterScanFrom(t, ours, cursor, options), clusterScanFrom(t, theirs, cursor, options); !slices.Equal(got, want) {
				t.Errorf("from %q with %q:\n got  %q\n want %q", cursor, options, got, want)
			}
		}
	}
	same("MULTI;GET b;CLUSTERSCAN 0-{b}-0 SLOT 3300;EXEC;MULTI;GET b;CLUSTERSCAN 0;EXEC;EVAL return(redis.call('CLUSTERSCAN','0-{6ZJ}-0')) 0")
	same("ACL SETUSER default resetkeys;CLUSTERSCAN 0-{6ZJ}-0")
	says(t, commandtest.Talk(t, n.ln.Addr()), "CLUSTERSCAN 0", "-ERR This instance has cluster support disabled")
}

func TestClusterScanStopsAtASlotThatLeaves(t *testing.T) {
	n := clusterPrimary(t)
	c := n.client()
	says(t, c, "SET a 1", "+OK", "SET b 1", "+OK")
	n.move(migration.Fenced)
	says(t, c, "CLUSTERSCAN 0-{06S}-0", "[0-{a}-0 [b]]")
	held := n.held("CLUSTERSCAN 0-{a}-0")
	n.move(migration.Released)
	replies(t, held, "-MOVED 15495"+toFar)
	says(t, c, "CLUSTERSCAN 0-{06S}-0", "[0-{a}-0 [b]]", "CLUSTERSCAN {b}-{a}-0", "-ERR Invalid cursor")
}

func TestScriptsKeepTheCursorsOfAStandalonePort(t *testing.T) {
	n := clusterPrimary(t)
	const scan = `EVAL "local at, n = 0, 0 repeat local r = redis.call('SCAN', tostring(at)) at, n = tonumber(r[1]), n + #r[2] until at == 0 return n" 0`
	commandtest.Talk(t, n.ln.Addr()).Expect(
		[2]string{`EVAL "for i = 1, 500 do redis.call('SET', i, 1) end return 1" 0`, ":1"}, [2]string{scan, ":500"})
	n.client().Expect([2]string{`EVAL "return #redis.call('SCAN', 0)[1]" 0`, ":16"})
}
