package controlcmd

import (
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
)

func TestEtcdClusterFlag(t *testing.T) {
	var c etcdClusters
	for _, text := range []string{"a=http://a1:1, http://a2:1,b=http://b:1", "c=http://c:1"} {
		if err := c.Set(text); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.String(); len(c) != 3 || got != "a=http://a1:1,http://a2:1,b=http://b:1,c=http://c:1" {
		t.Error(got)
	}
	for text, want := range map[string]string{
		"http://d:1": "has no name", "a=http://d:1": "given twice", "d=": "endpoints", "main=http://d:1": "reserved", "d=https://d:1": "must begin with http",
	} {
		more := append(etcdClusters{}, c...)
		err := more.Set(text)
		if err == nil {
			err = more.check([]string{"http://main:1"})
		}
		clitest.WantContains(t, text, fmt.Sprint(err), want)
	}
}
