package storeurl

import (
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for raw, want := range map[string]Location{
		"s3://b/p/q/":             {S3, "", "b", "p/q"},
		"gs://shop_data.example":  {Google, "", "shop_data.example", ""},
		"azblob://shop/data":      {Azure, "shop", "data", ""},
		"azblob://shop/data/p/q/": {Azure, "shop", "data", "p/q"},

		"azblob://shop": {}, "azblob://shop/Data": {}, "azblob://shop.example/data": {}, "azblob://shop:1/data": {},
		"azblob://shop/data?sig=1": {}, "gs://key@b": {}, "gs:///p": {}, "gcs://b": {}, "gs": {},
	} {
		got, err := Parse(raw)
		if again, _ := Parse(got.Root() + got.Path); got != want || again != want || (err != nil) != (want == Location{}) {
			t.Errorf("%s: got %+v, %v", raw, got, err)
		}
	}
}

func TestSASTokenIsNotQuoted(t *testing.T) {
	if _, err := Parse("azblob://shop/redoubt?sv=1&sig=secret"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v", err)
	}
}
