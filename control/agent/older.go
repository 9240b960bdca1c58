package agent

import (
	"context"
	"fmt"
	"maps"
	"os/exec"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/wal/level"
)

// configFor is a node's configuration file without the settings that are newer than its engine, which would refuse to
// start with them after a rollback.
func (h *host) configFor(a fleet.Assignment, program, dir string) ([]byte, error) {
	site := h.site
	if a.Relay || h.engines.Dir == "" || h.version == "" || a.Engine == h.version || spec.CompareEngines(a.Engine, h.version) > 0 {
		return site.config(a, dir)
	}
	help, err := nodeHelp(program)
	if err != nil {
		return nil, fmt.Errorf("ask engine %s for its settings: %w", a.Engine, err)
	}
	unknown := func(name string) bool {
		s := config.Lookup(name)
		if help == "" || s == nil || !s.In(config.Node) || strings.Contains(help, " --"+s.Name+" ") || strings.Contains(help, " --"+s.Name+"[") {
			return false
		}
		h.log.Warn("omitting a setting that the node's engine does not have", "node", a.Node, "engine", a.Engine, "setting", name)
		return true
	}
	site.Flags, a.Parameters = maps.Clone(site.Flags), maps.Clone(a.Parameters)
	maps.DeleteFunc(site.Flags, func(name string, _ any) bool { return unknown(name) })
	maps.DeleteFunc(a.Parameters, func(name, _ string) bool { return unknown(name) })
	return site.config(a, dir)
}

// nodeHelp returns an engine's help, which is the only list of flags that released versions give. It is empty for an
// engine too old for a rollback: that may lack TLS or encryption, and must fail rather than run without them.
func nodeHelp(program string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	if is, _ := askEngine(ctx, program); is.Level < level.Automatic {
		return "", ctx.Err()
	}
	cmd := exec.CommandContext(ctx, program, "node", "--help")
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	return string(out), err
}
