package respreply

import (
	"errors"
	"fmt"
	"testing"
)

func TestOnlyTheReplyClassifiesAnError(t *testing.T) {
	for _, c := range []struct {
		err  error
		code string
		full bool
	}{
		{nil, "", false},
		{errors.New("ERR max number of clients reached"), "", false},
		{fmt.Errorf("shard 1: %w", Error("ERR max number of clients reached")), "ERR", true},
		{fmt.Errorf("key 'max number of clients': %w", Error("NOPERM")), "NOPERM", false},
	} {
		if code, full := Code(c.err), TooManyClients.In(c.err); code != c.code || full != c.full {
			t.Errorf("%v: code %q, too many clients: %t", c.err, code, full)
		}
	}
}
