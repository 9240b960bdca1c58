package verdict

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDecide(t *testing.T) {
	// Each letter is a checksum: the primary's first, and in upper case that of a former primary.
	for _, c := range []struct {
		nodes, storage string
		want           Outcome
		blamed         string
	}{
		{"a", "a", Equal, "."}, {"aAa", "a", Equal, "..."}, {"aa", "", Equal, ".."},
		{"aba", "a", ReplicaDiffers, ".x."}, {"abb", "a", ReplicaDiffers, ".xx"}, {"aAb", "a", ReplicaDiffers, "..x"},
		{"ba", "a", PrimaryDiffers, "x."}, {"bac", "a", PrimaryDiffers, "x.x"},
		{"aa", "b", StorageDiffers, ".."}, {"aac", "b", StorageDiffers, "..x"},
		{"a", "b", Undecided, "x"}, {"ab", "c", Undecided, "xx"}, {"aab", "b", Undecided, "xx."},
		{"aab", "", Undecided, "..x"}, {"aBa", "a", Undecided, ".x."},
		{"aa", "!", StorageDiffers, ".."}, {"a", "!", Undecided, "x"}, {"ab", "!", Undecided, "xx"}, // an entry cannot be applied
	} {
		v, blamed := Verdict{Storage: Storage{Snapshot: "new", Compared: c.storage != "", Unreplayable: c.storage == "!"}}, ""
		for _, sum := range c.nodes {
			v.Nodes = append(v.Nodes, Node{Led: sum < 'a'})
		}
		var totals []uint64
		for _, sum := range strings.ToLower(c.nodes + strings.Trim(c.storage, "!")) {
			totals = append(totals, uint64(sum))
		}
		v.Decide(totals)
		for _, n := range v.Nodes {
			blamed += map[bool]string{false: ".", true: "x"}[n.Differs]
		}
		if v.Outcome != c.want || blamed != c.blamed {
			t.Errorf("%+v: got %s, %s", c, v.Outcome, blamed)
		}
	}
}

func TestOnlySuspectStorageIsOutvoted(t *testing.T) {
	for storage, want := range map[Storage]Outcome{
		{}: Undecided, {Snapshot: "s", Trusted: true}: Undecided, {Snapshot: "s"}: StorageDiffers,
	} {
		storage.Compared = true
		v := &Verdict{Outcome: StorageDiffers, Storage: storage, Nodes: make([]Node, 2)}
		earlier, _ := json.Marshal(Record{Last: v})
		if v.Decide([]uint64{1, 1, 2}); v.Outcome != want || !Parse(earlier).Last.Confirms(v) {
			t.Errorf("%+v: %+v, and from an earlier release %+v", storage, v, Parse(earlier).Last)
		}
	}
}

func TestSchedule(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	for name, c := range map[string]struct {
		r            Record
		up           time.Duration
		due, overdue bool
	}{
		"just started":     {Record{Interval: day}, time.Minute, false, false},
		"first":            {Record{Interval: day}, settle, true, false},
		"continuous":       {Record{Interval: time.Second, Began: ago(time.Minute), Verified: ago(time.Minute)}, time.Minute, true, false},
		"disabled":         {Record{Verified: ago(9 * day)}, day, false, false},
		"recent":           {Record{Interval: day, Began: ago(day - 1), Verified: ago(time.Hour)}, day, false, false},
		"start to start":   {Record{Interval: day, Began: ago(day), Verified: ago(time.Hour)}, day, true, false},
		"clock went back":  {Record{Interval: day, Began: ago(-day)}, day, true, false},
		"void once":        {Record{Interval: day, Began: ago(time.Hour), Ended: ago(time.Minute), Failures: 1}, day, true, false},
		"always void":      {Record{Interval: day, Since: ago(3 * day), Ended: ago(time.Hour), Failures: 99}, day, false, true},
		"differs for days": {Record{Interval: day, Verified: ago(3 * day), Began: ago(recheck), Ended: ago(recheck), Last: &Verdict{Outcome: Undecided}}, day, true, true},
	} {
		if due, overdue := c.r.Due(now, ago(c.up), c.r.Interval), c.r.Overdue(now); due != c.due || overdue != c.overdue {
			t.Errorf("%s: due %v, overdue %v", name, due, overdue)
		}
	}
}

func TestPassesNarrowDownToKeys(t *testing.T) {
	const keys = 30_000
	for every, wantPasses := range map[int]int{keys: 2, 100: 3} {
		var scope Scope
		var named Named
		passes := 0
		for listed := false; !listed; passes++ {
			var parties []*Sums
			for party := range uint64(2) {
				tally, total := NewTally(scope), uint64(0)
				for i := range keys {
					name, sum := fmt.Append(nil, "same", i), uint64(i)
					if i%every == 0 {
						name, sum = fmt.Append(nil, "differs", i), sum+party
					}
					*tally.SumOf(0, name) += sum
					total += sum
				}
				sums := new(Sums)
				if text, _ := json.Marshal(tally.Sums()); json.Unmarshal(text, sums) != nil || sums.Total() != total {
					t.Fatalf("the total is %d, want %d", sums.Total(), total)
				}
				parties = append(parties, sums)
			}
			named, listed = Name(parties)
			scope = scope.Narrow(parties)
		}
		if passes != wantPasses || len(named.Keys) != min(keys/every, MaxNamed) || named.More != (keys/every > MaxNamed) {
			t.Errorf("%d differences: %d passes named %d, more: %v", keys/every, passes, len(named.Keys), named.More)
		}
		for _, k := range named.Keys {
			if !strings.HasPrefix(string(k.Name), "differs") {
				t.Errorf("%s does not differ", k.Name)
			}
		}
	}
}

func TestAdviceCanBePasted(t *testing.T) {
	got := (&Verdict{Outcome: Undecided}).Advice("shop", 2)
	if !strings.Contains(got, "`redoubt repair --shard 2 --cluster shop --keep log`") || strings.Contains(got, "|") {
		t.Error(got)
	}
}

func TestNameCluster(t *testing.T) {
	const advice = "`redoubt verify --only storage`, `redoubt repair --cluster shop`"
	if got := NameCluster(advice, "shop"); got != "`redoubt verify --only storage --cluster shop`, `redoubt repair --cluster shop`" || NameCluster(advice, "dev") != advice {
		t.Error(got)
	}
}
