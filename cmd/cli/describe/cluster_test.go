package describe

import "testing"

func TestDescribeAddress(t *testing.T) {
	for _, c := range [][3]string{
		{"h:1", "", "h:1"}, {"h:1", "h:1", "h:1 (TLS)"}, {"h:1", "h:2", "h:1, h:2 (TLS)"},
	} {
		if got := Address(c[0], c[1]); got != c[2] {
			t.Errorf("%v: %q", c, got)
		}
	}
}
