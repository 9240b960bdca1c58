package recovery

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

func TestDoubt(t *testing.T) {
	primary := rescue.Report{Node: "a", Peers: []string{"b"}, Epoch: 5, Led: 5}
	replica := rescue.Report{Node: "b", Peers: []string{"a"}, Epoch: 5, Led: 4}
	restarted := rescue.Report{Node: "a", Epoch: 5}
	for _, c := range []struct {
		answers []rescue.Report
		stored  int64
		want    string
	}{
		{[]rescue.Report{primary, replica}, 4, ""},
		{nil, 5, "no running node"},
		{[]rescue.Report{replica}, 4, "last primary has not"},
		{[]rescue.Report{restarted, replica}, 5, "last primary has not"},
		{[]rescue.Report{primary, replica}, 6, "last primary has not"},
		{[]rescue.Report{primary}, 5, "b did not answer"},
	} {
		if got := doubt(c.answers, c.stored); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
