package rolemove

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
)

func syncs(milliseconds ...time.Duration) (s health.Syncs) {
	for _, ms := range milliseconds {
		s = s.With(ms * time.Millisecond)
	}
	return s
}

var slow, fast = syncs(2, 300, 300, 300), syncs(2, 2, 2, 2)

// slowLeader has the leader a with a slow disk, and the voters b and c.
func slowLeader(change func(*Facts)) Facts {
	report := func(name string, s health.Syncs) Report { return Report{Machine: name, EtcdHasLeader: true, Syncs: s} }
	f := Facts{Role: EtcdLeader, Compare: SlowerDisk, Holder: report("a", slow), Others: []Report{report("b", fast), report("c", fast)}}
	change(&f)
	return f
}

func disks(a, b, c health.Syncs) func(*Facts) {
	return func(f *Facts) { f.Holder.Syncs, f.Others[0].Syncs, f.Others[1].Syncs = a, b, c }
}

func stalled(own, peers health.Syncs) func(*Facts) {
	return func(f *Facts) {
		disks(own, peers, peers)(f)
		f.Holder.EtcdStalled = true
	}
}

// after spreads attempts over the machines' reports.
func after(attempts ...Attempt) func(*Facts) {
	return func(f *Facts) { f.Others[1].Attempts, f.Holder.Attempts = attempts[:1], attempts[1:] }
}

func moved(from, to string, age time.Duration) Attempt {
	return Attempt{Move: Move{EtcdLeader, from, to}, Age: age}
}

func failed(to string, age time.Duration) Attempt {
	return Attempt{Move: Move{EtcdLeader, "a", to}, Failed: true, Age: age}
}

func TestDecideLeader(t *testing.T) {
	const second, minute = time.Second, time.Minute
	for name, c := range map[string]struct {
		change func(*Facts)
		to     string
	}{
		"a slow leader":           {disks(slow, fast, fast), "b"},
		"a slow follower":         {disks(fast, slow, fast), ""},
		"all are slow":            {disks(slow, slow, slow), ""},
		"no fast quorum":          {disks(slow, slow, fast), ""},
		"slower, but fast enough": {disks(syncs(90, 90, 90), fast, fast), ""},
		"a brief stall":           {disks(syncs(2, 900, 900), fast, fast), ""},
		"it has recovered":        {disks(syncs(300, 300, 300, 2), fast, fast), ""},
		"a saturating load":       {disks(syncs(180, 400, 250), syncs(20, 90, 30), syncs(60, 15, 45)), ""},
		"a shared stall":          {disks(slow, syncs(300, 2, 2, 2), syncs(300, 2, 2, 2)), ""},
		"a peer has just started": {disks(slow, syncs(2), fast), ""},

		"a sluggish follower":   {disks(slow, syncs(70, 70, 70), fast), "c"},
		"it would not halve":    {disks(slow, syncs(150, 150, 150), fast), ""},
		"the followers are cut": {func(f *Facts) { f.Others[0].Unreached = []string{"c"} }, ""},
		"b is cut off from a":   {func(f *Facts) { f.Others[0].Forwarded, f.Others[0].EtcdHasLeader = true, false }, "c"},

		"requests time out":      {stalled(syncs(2, 300, 300), fast), "b"},
		"after one long fsync":   {stalled(syncs(2, 2, 4000), fast), ""},
		"as all disks slow down": {stalled(syncs(2, 300, 300), syncs(2, 2, 300)), ""},

		"a peer is down":       {func(f *Facts) { f.Others = f.Others[:1] }, ""},
		"a peer's disk hangs":  {func(f *Facts) { f.Others[0].SyncsAge = 6 * second }, ""},
		"a peer is cut off":    {func(f *Facts) { f.Others[0].EtcdHasLeader = false }, ""},
		"a peer is stopping":   {func(f *Facts) { f.Others[0].Stopping = true }, ""},
		"a hold":               {func(f *Facts) { f.Held = true }, ""},
		"turned off":           {func(f *Facts) { f.Holder.MovesOff = true }, ""},
		"turned off on a peer": {func(f *Facts) { f.Others[1].MovesOff = true }, ""},

		"elected again at once":   {after(moved("a", "b", 10*second)), ""},
		"elected again later":     {after(moved("a", "b", minute)), "b"},
		"the move has not helped": {after(moved("b", "a", 9*minute)), ""},
		"then the third is tried": {after(moved("b", "a", 11*minute)), "c"},
		"twice within an hour":    {after(moved("a", "b", 59*minute), moved("a", "b", 30*minute)), ""},
		"an hour after the first": {after(moved("a", "b", 61*minute), moved("a", "b", 30*minute)), "b"},
		"another role has moved":  {after(Attempt{Move: Move{"other", "b", "a"}}), "b"},
		"just failed":             {after(failed("b", second)), ""},
		"then the other is tried": {after(failed("b", 6*second)), "c"},
		"the pause doubles":       {after(failed("c", 6*second), failed("b", minute)), ""},
		"failures are not moves":  {after(failed("c", 11*second), failed("b", minute)), "b"},
	} {
		want := Decision{}
		if c.to != "" {
			want = Decision{Move{EtcdLeader, "a", c.to}, "an fsync takes 300ms on a, compared with 2ms on " + c.to}
		}
		if got := DecideLeader(slowLeader(c.change)); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestUnfitMachineIsTheLastSuccessor(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		want   string
	}{
		"b is fast":     {disks(fast, fast, fast), "bc"},
		"b is slow":     {disks(fast, slow, fast), "cb"},
		"both are slow": {disks(fast, slow, slow), "bc"},
		"b was slow":    {after(moved("b", "a", time.Minute)), "cb"},
		"long ago":      {after(moved("b", "a", Memory)), "bc"},
	} {
		got := ""
		for _, r := range slowLeader(c.change).Successors() {
			got += r.Machine
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
