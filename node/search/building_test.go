package search_test

import (
	"context"
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestLoadedIndexesAreBuildingUntilScanned(t *testing.T) {
	c := books(t).restarted()
	if !c.e.Search.Building() {
		t.Fatal("the indexes count as built before their scan")
	}
	c.runIndexes()
	testenv.Eventually(t, testenv.Patience, "the build", func(context.Context) error {
		if c.e.Search.Building() {
			return errors.New("still building")
		}
		return nil
	})
}
