package resume

import (
	"maps"
	"slices"
	"testing"
)

var (
	crashes     = scenario{name: "three crashes", commands: "IGIG", budget: budget{crashes: 3}}
	brokenLinks = scenario{name: "broken links and a crash", commands: "GII", budget: budget{breaks: 2, crashes: 1}}
	expiry      = scenario{name: "records expire", commands: "II", budget: budget{crashes: 1, breaks: 1, expiries: 1, refreshes: 1}, closes: []Reason{Expired}}
	recovery    = scenario{name: "a recovery", commands: "II", budget: budget{crashes: 1, recoveries: 1}, closes: []Reason{Recovered}}
	fullRecord  = scenario{name: "a full record", commands: "GII", budget: budget{crashes: 2}, capped: true, closes: []Reason{TooLarge}}
	halfReplies = scenario{name: "half a reply that changes", commands: "GI", budget: budget{crashes: 2, foreignWrites: 1}, split: true, closes: []Reason{ReplyChanged}}
	hangUp      = scenario{name: "the client hangs up", commands: "II", budget: budget{crashes: 2, hangUps: 1}, closes: []Reason{ClientGone, Ended}}
)

func TestInterleavings(t *testing.T) {
	for _, sc := range []scenario{
		crashes, brokenLinks, expiry, recovery, fullRecord, halfReplies, hangUp,
		{name: "another client writes", commands: "GIG", budget: budget{crashes: 2, foreignWrites: 1}},
		{name: "a transaction", commands: "IQQI", budget: budget{crashes: 1, breaks: 1}, split: true},
		{name: "a full relay", commands: "GII", budget: budget{crashes: 2, overflows: 1}, split: true, closes: []Reason{TooLarge}},
	} {
		t.Run(sc.name, func(t *testing.T) {
			worlds, closes, violation := sc.search()
			if violation != "" {
				t.Fatal(violation)
			}
			if got := slices.Sorted(maps.Keys(closes)); !slices.Equal(got, sc.closes) {
				t.Errorf("the connection is closed for %v, want %v", got, sc.closes)
			}
			t.Logf("%d worlds", worlds)
		})
	}
}
