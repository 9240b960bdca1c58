package agent

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestEnginesAreAskedForTheirFeatures(t *testing.T) {
	e, known := Engines{Dir: t.TempDir()}, features{}
	install := func(version, script string) {
		if err := os.WriteFile(filepath.Join(e.Dir, version), []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(want ...string) {
		t.Helper()
		// A file that was just written may be busy, and is then asked again.
		testenv.Eventually(t, testenv.Patience, "the engines to answer", func(ctx context.Context) error {
			if got := known.sharding(ctx, e, []string{"1", "2", "3"}); !slices.Equal(got, want) || len(known) != 3 {
				return fmt.Errorf("got %v, want %v", got, want)
			}
			return nil
		})
	}
	const able = `echo '{"features": ["` + FeatureSharding + `"]}'`
	install("1", "exit 2")
	install("2", `echo '{"level": 7}'`)
	install("3", able)
	expect("3")
	install("2", able)
	expect("2", "3")
	install("1", `echo '{"features": ["`+FeatureSharding+`", "`+FeatureDefaultUser+`"]}'`)
	expect("1", "2", "3")
	if got := known.having(FeatureDefaultUser, e, []string{"1", "2", "3"}); !slices.Equal(got, []string{"1"}) {
		t.Errorf("with a default user: %v", got)
	}
	install("1", "exit 2")

	const third = `echo '{"version": "v3", "level": 12}'`
	install("2", third) // a stand-in
	install("3", third)
	expect()
	if got := known.levels(e, []string{"1", "2", "3"}); len(got) != 1 || got["3"] != 12 {
		t.Errorf("levels: %v", got)
	}
}
