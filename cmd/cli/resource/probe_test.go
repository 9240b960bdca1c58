package resource

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestAwaitEndpoints(t *testing.T) {
	for name, c := range map[string]struct {
		result       string // on machine b, which is gone after some time
		goneAfter    time.Duration
		err          error
		says         string
		waits, fails bool
	}{
		"works":               {result: "ok"},
		"standby":             {result: "standby"},
		"older node":          {result: "unknown"},
		"no answer":           {err: errors.New("x"), says: "was not checked"},
		"restored and full":   {result: "out_of_memory", says: "no writes at the moment: why"},
		"machine just failed": {result: "down", goneAfter: 6 * time.Second, waits: true},
		"port taken":          {result: "down", says: "on machine b: why", waits: true, fails: true},
		"name missing":        {result: "certificate", says: "on machine b: why", waits: true, fails: true},
	} {
		bubble.Test(t, func(t *testing.T) {
			var out strings.Builder
			began := time.Now()
			err := awaitEndpoints(t.Context(), &out, "shop", func(context.Context, string) (wire.Probes, error) {
				all := []wire.EndpointProbe{{Machine: "a", Result: "ok"}, {Machine: "b", Result: c.result, Detail: "why"}}
				if c.goneAfter > 0 && time.Since(began) > c.goneAfter {
					all = all[:1]
				}
				return wire.Probes{Endpoints: all}, c.err
			})
			if err != nil {
				out.WriteString(err.Error())
			}
			if (err != nil) != c.fails || (time.Since(began) > 0) != c.waits || !strings.Contains(out.String(), c.says) || c.says == "" && out.Len() > 0 {
				t.Errorf("%s: %q after %v", name, &out, time.Since(began))
			}
		})
	}
}
