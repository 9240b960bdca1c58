package home

import (
	"strings"
	"testing"
)

func TestAccessKeyWithComments(t *testing.T) {
	for _, text := range []string{
		"AWS_ACCESS_KEY_ID=id # since May\r\nAWS_SECRET_ACCESS_KEY=a#b;c\t# it's new\r\nAWS_SESSION_TOKEN= # none\r\n",
		"[default]\naws_access_key_id = \"id\" ; ours\naws_secret_access_key = 'a#b;c' # \"new\"",
	} {
		if key, err := parseAWSKey(text); err != nil || key != (AccessKey{ID: "id", Secret: "a#b;c"}) {
			t.Errorf("%q: %+v, %v", text, key, err)
		}
	}
}

func TestMalformedAccessKeyNamesTheLine(t *testing.T) {
	for line, want := range map[string]string{
		"AWS_SECRET_ACCESS_KEY=hush hush": "line 3 begins like a comment, or contains a space",
		`AWS_SECRET_ACCESS_KEY="hush #2"`: "line 3 lacks its closing quote",
		"AWS_ACCESS_KEY_ID=hush":          "again on line 3",
		"AWS_SECRET_ACCESS_KEY= # hush":   "no value for AWS_SECRET_ACCESS_KEY",
	} {
		if _, err := parseAWSKey("# keys\nAWS_ACCESS_KEY_ID=id\n" + line); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
