package helm

import (
	"slices"
	"strings"
	"testing"
)

func TestStoresOfOtherClouds(t *testing.T) {
	t.Parallel()
	values := "--set=store.url=gs://east/prod,mirror.url=azblob://west/data/prod,mirror.keyFile=/keys/west"
	out, err := helm(t, slices.Concat([]string{"template", "shop", chart}, least, []string{values})...)
	for _, want := range []string{"gs://east/prod", "--to=azblob://west/data/prod", "--to-key-file=/keys/west", "azblob://west/data/prod?key-file=/keys/west"} {
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("the objects lack %s: %v", want, err)
		}
	}
}
