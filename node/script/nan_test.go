package script_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/node/script"
)

// An operation on two NaNs gives the sign that it gives on Redis.
func TestSignOfNaNEqualsRedis(t *testing.T) {
	redis, in := startOracle(t), script.New(1<<20)
	operands := []string{"p", "n", "'nan'", "'-nan'"}
	for _, op := range []string{"+", "-", "*", "/", "%", "^"} {
		for _, a := range operands {
			for _, b := range operands {
				program := fmt.Sprintf("local p, n = tonumber('nan'), tonumber('-nan') return tostring(%s %s %s)", a, op, b)
				redis.send([]string{program})
				if got, want := evaluate(in, program), redis.Receive(); !bytes.Equal(got, want) {
					t.Errorf("%s %s %s: got %q, want %q", a, op, b, got, want)
				}
			}
		}
	}
}
