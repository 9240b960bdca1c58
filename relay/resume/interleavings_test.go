package resume

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

var (
	crashes     = scenario{name: "three crashes", commands: "IGIG", budget: budget{crashes: 3}}
	brokenLinks = scenario{name: "broken links and a crash", commands: "GII", budget: budget{breaks: 2, crashes: 1}}
	expiry      = scenario{name: "records expire", commands: "II", budget: budget{crashes: 1, breaks: 1, expiries: 1, refreshes: 1}, closes: []Reason{Expired}}
	recovery    = scenario{name: "a recovery", commands: "II", budget: budget{crashes: 1, recoveries: 1}, closes: []Reason{Recovered}}
	fullRecord  = scenario{name: "a full record", commands: "GII", budget: budget{crashes: 2}, capped: true, closes: []Reason{TooLarge}}
	freed       = scenario{name: "replies are freed", commands: "II", budget: budget{crashes: 1, breaks: 1, frees: 1}, closes: []Reason{TooLarge}}
	halfReplies = scenario{name: "half a reply that changes", commands: "GI", budget: budget{crashes: 2, foreignWrites: 1}, split: true, closes: []Reason{ReplyChanged}}
	hangUp      = scenario{name: "the client hangs up", commands: "II", budget: budget{crashes: 2, hangUps: 1}, closes: []Reason{ClientGone, Ended}}

	caching      = scenario{name: "a cache", commands: "GIG", budget: budget{crashes: 1, breaks: 1, foreignWrites: 1}, tracks: true}
	cachingMulti = scenario{name: "a cache and an open transaction", commands: "GQI", budget: budget{crashes: 1, foreignWrites: 1}, tracks: true, closes: []Reason{ReplyChanged}}
	messages     = scenario{name: "a message on a quiet link", commands: "IPI", budget: budget{crashes: 1, breaks: 1, silences: 1}, closes: []Reason{Unlogged}}
	watching     = scenario{name: "a watch", commands: "WX", budget: budget{crashes: 2, breaks: 1, foreignWrites: 1}}
)

func TestWatchMustKeepItsPosition(t *testing.T) {
	sc := watching
	sc.lateWatch = true
	if _, _, violation := sc.search(); !strings.Contains(violation, "watched key had changed") {
		t.Errorf("the search found %q", violation)
	}
}

func TestInterleavings(t *testing.T) {
	for _, sc := range []scenario{
		crashes, brokenLinks, expiry, recovery, fullRecord, freed, halfReplies, hangUp, caching, cachingMulti, messages, watching,
		{name: "a cache and half a reply", commands: "GI", budget: budget{crashes: 2, foreignWrites: 1}, tracks: true, split: true, closes: []Reason{ReplyChanged}},
		{name: "the client hangs up on a quiet link", commands: "II", budget: budget{crashes: 1, silences: 1, hangUps: 1}, closes: []Reason{ClientGone, Ended}},
		{name: "another client writes", commands: "GIG", budget: budget{crashes: 2, foreignWrites: 1}},
		{name: "a transaction", commands: "IQQI", budget: budget{crashes: 1, breaks: 1}, split: true},
		{name: "unresolved references", commands: "GII", budget: budget{crashes: 1, coldStarts: 1}, closes: []Reason{TooLarge}},
		{name: "a digest", commands: "GI", budget: budget{crashes: 2, digests: 1}, split: true},
		{name: "a digest of a reply that changes", commands: "GI", budget: budget{crashes: 2, foreignWrites: 1, digests: 1}, split: true, closes: []Reason{ReplyChanged}},
		{name: "a digest of a transaction", commands: "QQI", budget: budget{crashes: 2, digests: 1}, split: true},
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
