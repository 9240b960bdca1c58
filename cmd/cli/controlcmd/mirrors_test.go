package controlcmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/s3segments"
)

func TestMirrorStoreFlag(t *testing.T) {
	own := s3segments.Config{URL: "s3://own/prod/"}
	got, err := parseMirrorStores([]string{"west=s3://w/prod/?region=eu-west-1&profile=dr, lab=s3://own/prod?endpoint=https://s3.invalid&path-style "}, own)
	if w, lab := got["west"], got["lab"]; err != nil || w.URL != "s3://w/prod" || w.Region != "eu-west-1" || w.Profile != "dr" || w.PathStyle || !lab.PathStyle {
		t.Errorf("%+v, %v", got, err)
	}
	for text, want := range map[string]string{
		"s3://w/prod":                     "NAME=",
		"none=s3://w":                     "NAME=",
		"w=s3://key:hunter2@w":            "without credentials",
		"w=s3://w?secret=hunter2":         "unknown option",
		"w=s3://w?endpoint=s3.invalid":    "https://",
		"w=s3://w?path-style=sometimes":   "true or false",
		"w=s3://own/prod":                 "own --store",
		"w=s3://one/prod,w=s3://two/prod": "twice",
	} {
		if _, err := parseMirrorStores([]string{text}, own); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
