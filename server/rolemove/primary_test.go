package rolemove

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func nodeOn(machine, role string) Node {
	return Node{etcdfence.NodeInfo{ID: "node-" + machine, Address: machine, Role: role, Applied: 7}, machine}
}

// shardWith has its primary on a, and a replica on b. Each word is a machine's results for the ports on a, b and c,
// and for the bucket.
func shardWith(trial string) ShardFacts {
	s := ShardFacts{Shard: Shard{"shop", 0}, Tail: 7, Primary: nodeOn("a", "primary"), Replicas: []Node{nodeOn("b", "replica")}}
	result := map[byte]Result{'+': Works, '-': Fails}
	for i, word := range strings.Fields(trial) {
		ports := map[string]Result{"a": result[word[0]], "b": result[word[1]], "c": result[word[2]]}
		s.Reports = append(s.Reports, Report{Machine: string(rune('a' + i)), Paths: Paths{result[word[3]], ports}})
	}
	return s
}

func TestDecidePrimary(t *testing.T) {
	const filtered, cutLink, noBucket = "++++ -+++ -+++", "++-+ ++++ -+++", "+++- ++++ ++++"
	away := func(s *ShardFacts) { s.Primary.ObjectStorage = "away" }
	ahead := func(s *ShardFacts) { s.Primary.Clock = etcdfence.NodeClock{Skew: time.Hour, OutvotedBy: "node-b"} }
	deadC := func(s *ShardFacts) { s.Reports[2].Dead = true }
	third := func(s *ShardFacts) { s.Replicas = append(s.Replicas, nodeOn("c", "replica")) }
	earlier := func(from, to string, minutes ...time.Duration) func(*ShardFacts) {
		return func(s *ShardFacts) {
			third(s)
			for _, m := range minutes {
				s.Reports[2].Attempts = append(s.Reports[2].Attempts, Attempt{Move: Move{s.Shard.Primary(), from, to}, Age: m * time.Minute})
			}
		}
	}
	for name, c := range map[string]struct {
		trial  string
		change func(*ShardFacts)
		to     string
	}{
		"a busy primary":                 {"++++ ++++ ++++", nil, ""},
		"some connects time out":         {"?+++ ?+++ ?+++", nil, ""},
		"filtered":                       {filtered, nil, "b"},
		"its server is filtered too":     {"???? -+++ -+++", nil, "b"},
		"filtered both ways":             {"+--+ -+++ -+++", nil, "b"},
		"filtered, and no bucket at all": {"+++- -++- -++-", nil, "b"},
		"all nodes are filtered":         {"---+ ---+ ---+", nil, ""},
		"two halves":                     {"+--+ -+++ -+++ +--+", nil, ""},

		"a cut link":                    {cutLink, nil, "b"},
		"one machine reaches no node":   {"++++ ++++ ---+", nil, ""},
		"the link to the replica":       {"+-++ -+++ ++++", nil, ""},
		"the same, seen from there":     {"???? -+++ ++++", nil, ""},
		"the same, with a third node":   {"+-++ -+++ ++++", third, "c"},
		"a cut link, but b lacks S3":    {"++-+ +++- -+++", nil, ""},
		"a cut link, but b's node does": {cutLink, func(s *ShardFacts) { s.Replicas[0].ObjectStorage = "away" }, ""},

		"filtered, and c is dead":       {"++++ -+++ ????", deadC, "b"},
		"filtered, and c is silent":     {"++++ -+++ ????", nil, ""},
		"both filtered, and c is dead":  {"+-++ -+++ ????", deadC, ""},
		"c is dead, and b lacks S3":     {"++++ -++- ????", deadC, ""},
		"filtered, and c is cut from b": {"++++ -+++ --++", nil, "b"},
		"a cut link, and a dead worker": {"++++ ++++ ???? -+++", deadC, "b"},
		"no bucket, and c is dead":      {"+++- ++++ ????", func(s *ShardFacts) { away(s); deadC(s) }, "b"},
		"c lost the bucket long before": {"+++- ++++ +++-", func(s *ShardFacts) { away(s); s.Reports[2].LostBucket = true }, "b"},
		"a minute outweighs a cut link": {"+++- ++++ +-++", func(s *ShardFacts) { away(s); s.Reports[0].LostBucket = true }, "b"},

		"no route to the bucket":    {noBucket, away, "b"},
		"the node still uploads":    {noBucket, nil, ""},
		"only the node complains":   {"++++ ++++ ++++", away, ""},
		"an outage of the bucket":   {"+++- +++- +++-", away, ""},
		"only one reads the bucket": {"+++- ++++ +++?", away, ""},
		"b does not read it":        {"+++- +++- ++++ ++++", away, ""},
		"b's node does not":         {noBucket, func(s *ShardFacts) { away(s); s.Replicas[0].ObjectStorage = "away" }, ""},
		"c would lose the primary":  {"+++- ++++ +-++", away, ""},

		"a clock ahead":              {"++++ ++++ ++++", ahead, "b"},
		"so far that TLS fails":      {"???? ++++ ++++", ahead, "b"},
		"b's clock is unknown":       {"++++ ++++ ++++", func(s *ShardFacts) { ahead(s); s.Primary.Clock.OutvotedBy = "" }, ""},
		"ahead, but b lacks S3":      {"++++ ++++ ++++", func(s *ShardFacts) { ahead(s); s.Replicas[0].ObjectStorage = "away" }, ""},
		"ahead, but c is cut from b": {"++++ ++++ +-++", ahead, ""},

		"no replica":         {filtered, func(s *ShardFacts) { s.Replicas = nil }, ""},
		"it loads":           {filtered, func(s *ShardFacts) { s.Replicas[0].Role = "loading" }, ""},
		"it lags":            {filtered, func(s *ShardFacts) { s.Tail++ }, ""},
		"it builds indexes":  {filtered, func(s *ShardFacts) { s.Replicas[0].Indexing = true }, ""},
		"its clock is wrong": {filtered, func(s *ShardFacts) { s.Replicas[0].Clock.Skew = time.Hour }, ""},
		"its server stops":   {filtered, func(s *ShardFacts) { s.Reports[1].Stopping = true }, ""},
		"it awaits a repair": {filtered, func(s *ShardFacts) { s.Replicas[0].Repair.Halted = true }, ""},
		"disputed data":      {filtered, func(s *ShardFacts) { s.Primary.Repair.Disputed = true }, ""},
		"a long script":      {filtered, func(s *ShardFacts) { s.Primary.SlowScript.Name = "x" }, ""},
		"a clock behind":     {filtered, func(s *ShardFacts) { s.Primary.Clock.Skew = -time.Hour }, ""},
		"a switchover":       {filtered, func(s *ShardFacts) { s.Phase = etcdfence.Ending }, ""},
		"a hold":             {filtered, func(s *ShardFacts) { s.Held = true }, ""},
		"turned off":         {filtered, func(s *ShardFacts) { s.Reports[2].MovesOff = true }, ""},
		"a move in vain":     {filtered, earlier("b", "a", 9), ""},
		"b was unfit":        {filtered, earlier("b", "a", 11), "c"},
		"twice in an hour":   {filtered, earlier("a", "b", 30, 59), ""},
	} {
		s := shardWith(c.trial)
		if c.change != nil {
			c.change(&s)
		}
		if d, node := DecidePrimary(s); d.To != c.to || strings.TrimPrefix(node, "node-") != c.to || (d.Evidence == "") != (c.to == "") {
			t.Errorf("%s: got %+v and %q, want %q", name, d, node, c.to)
		}
	}
}
