package controlcmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
)

func TestMirrorStoresInOtherClouds(t *testing.T) {
	for location, want := range map[string]string{
		"gs://west/prod/?key-file=/k":         "gs://west/prod /k",
		"azblob://west/data/prod?key-file=/k": "azblob://west/data/prod /k",
		"azblob://west":                       "azblob://account/container/prefix",
		"azblob://a:hunter2@west/data":        "without credentials",
		"azblob://west/data?sig=hunter2":      "unknown option",
		"azblob://west/data?key-file=hunter2": "absolute path",
		"gs://west?profile=p":                 "takes a key file",
		"s3://west?key-file=/k":               "takes a profile",
	} {
		c, err := daemon.ParseMirrorStore(location)
		got := c.URL + " " + c.KeyFile
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %q, want %q", location, got, want)
		}
	}
}
