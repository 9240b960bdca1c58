package server

import (
	"errors"
	"testing"
	"time"
)

func TestEachCauseIsLoggedOnce(t *testing.T) {
	logged, start := loggedErrors{}, time.Now()
	for _, c := range []struct {
		at   time.Duration
		err  string
		want bool
	}{
		{0, "PutObject (attempt 6): StatusCode: 403, RequestID: A, HostID: b=, denied", true},
		{1, "timed out (5.001s): read tcp 10.0.0.1:4001->10.0.0.2:443", true},
		{2, "PutObject (attempt 1): StatusCode: 403, RequestID: C, HostID: d=, denied", false},
		{3, "timed out (998ms): read tcp 10.0.0.1:4002->10.0.0.2:443", false},
		{4, "PutObject (attempt 1): StatusCode: 500, RequestID: E, HostID: f=, denied", true},
		{remindEvery, "PutObject (attempt 1): StatusCode: 403, RequestID: G, HostID: h=, denied", true},
	} {
		if logged.add(errors.New(c.err), start.Add(c.at)) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
