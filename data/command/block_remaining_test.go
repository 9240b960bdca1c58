package command

import (
	"bytes"
	"testing"
)

func TestRemainingTimeout(t *testing.T) {
	const now = 1_000_000
	for _, c := range []struct {
		request string
		timeout timeoutArg
		until   int64
		want    string
	}{
		{"BRPOP k 0", timeoutArg{index: 2}, 0, "BRPOP k 0"},
		{"BRPOP k 5", timeoutArg{index: 2}, now + 1250, "BRPOP k 1.250"},
		{"BLMPOP 5 1 k LEFT", timeoutArg{index: 1}, now - 7, "BLMPOP 0.001 1 k LEFT"},
		{"XREAD BLOCK 5000 STREAMS s 0", timeoutArg{index: 2, millis: true}, now + 40, "XREAD BLOCK 40 STREAMS s 0"},
		{"XREAD BLOCK 5000 STREAMS s 0", timeoutArg{index: 2, millis: true}, now, "XREAD BLOCK 1 STREAMS s 0"},
	} {
		w := Wait{Args: bytes.Fields([]byte(c.request)), Until: c.until, timeout: c.timeout}
		if got := bytes.Join(w.Remaining(now), []byte(" ")); string(got) != c.want {
			t.Errorf("%s: %s, want %s", c.request, got, c.want)
		}
	}
}
