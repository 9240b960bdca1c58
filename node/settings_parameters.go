package node

import (
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node/internal/engine"
)

// These helpers serve the parameters in fresh.go, which parse their values themselves.

// withParameters adds bindings for parameters that are written out in full.
func withParameters(own []parameter, to map[string]binding) map[string]binding {
	for _, p := range own {
		to[p.name] = binding{get: p.get, set: func(e *engine.Engine, s *settings, v config.Value) error { return p.set(e, s, v.Text) }}
	}
	return to
}

func boolParam(name string, at func(*engine.Engine) *bool) parameter {
	p := newParameter(config.Lookup(name), engineSwitch(at))
	p.name = name
	return p
}

func parseRange(text string, lo, hi int64) (int64, error) {
	v, err := config.Integer(lo, hi).Parse(text)
	return v.Int, err
}
