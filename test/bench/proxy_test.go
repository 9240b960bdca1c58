package main

import (
	"io"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestProxy is the comparison of a relay with HAProxy, small.
func TestProxy(t *testing.T) {
	testenv.Extended(t)
	c, err := parseFlags(strings.Fields("-ops proxy -rounds 1 -requests 40 -keys 100 -clients 2 -pipelines 1 -repeat 0"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, way := range []string{viaHAProxy, viaResumable, viaPlain, viaShardPort, viaNothing} {
		row := regexp.MustCompile(`\n\| SET \| 2 \| 1 \| ` + way + ` \| [1-9].* (\d+) \|\n`).FindStringSubmatch(out.String())
		if row == nil {
			t.Fatalf("no throughput for %q in\n%s", way, &out)
		}
		if logged, _ := strconv.Atoi(row[1]); logged < c.size {
			t.Errorf("a SET has logged less than its value:%s", row[0])
		}
	}
	rows := regexp.MustCompile(`(?m)^.* ([+-]\d+) \|$`).FindAllStringSubmatch(out.String(), -1)
	if len(rows) < len(storedReplyLoads) {
		t.Fatalf("no log bytes of stored replies in\n%s", &out)
	}
	for _, row := range rows {
		t.Log(row[0])
		if more, _ := strconv.Atoi(row[1]); more > maxExtraLogBytes {
			t.Errorf("the relay logs %d more bytes per request", more)
		}
	}
}
