package spec

import (
	"strings"
	"testing"
)

func TestImportSources(t *testing.T) {
	for url, want := range map[string]string{
		"redis://old.example.com": "", "rediss://app@10.0.0.1:6380/": "", "redis://127.0.0.1:1": "", "redis://[fd12::1]:6379": "",
		"redis://169.254.1.1:80": "link-local", "redis://[::ffff:169.254.1.1]": "link-local", "redis://[fe80::1%25eth0]": "link-local",
		"redis://[fd00:ec2::1%25eth0]": "link-local", "redis://[64:ff9b::a9fe:101]": "link-local", "redis://0.0.0.0": "link-local", "redis://224.0.0.1": "link-local",
		"redis://:hunter2@host": "password", "redis://u:hunter2/@host": "must be redis", "redis://host?password=hunter2": "must end",
		"redis://host/3": "all databases", "http://host": "must be redis", "host:6379": "must be redis", "redis://host:70000": "port",
	} {
		got := CheckImportSources([]string{url}).Error()
		if (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %q, want %q", url, got, want)
		}
	}
	for _, urls := range [][]string{nil, {"redis://a", "redis://a"}, make([]string, maxImportSources+1)} {
		if len(CheckImportSources(urls)) != 1 {
			t.Errorf("%d sources: %v", len(urls), CheckImportSources(urls))
		}
	}
}
