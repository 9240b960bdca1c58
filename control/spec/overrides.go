package spec

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/suggest"
)

// Overlay merges layers of settings. A later layer overrides the earlier ones.
func Overlay(layers ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, layer := range layers {
		maps.Copy(all, layer)
	}
	return all
}

// ClusterParameterNames returns the sorted names that Cluster.Parameters may have.
func ClusterParameterNames() []string {
	names := ParameterNames()
	for s := range config.In(config.Tuning) {
		names = append(names, s.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// CheckClusterParameterName says why Cluster.Parameters cannot have a name.
func CheckClusterParameterName(name string) error {
	s := config.Lookup(name)
	switch why := config.WhyNotInGroups(name); {
	case s != nil && s.Name == name && (s.In(config.Group) || s.In(config.Tuning)):
		return nil
	case why != "":
		return errors.New("cannot be set for a cluster: " + why)
	case s != nil:
		return errors.New("cannot be set for a cluster: it is neither a group's parameter nor tuning")
	}
	if like := suggest.Nearest(strings.ToLower(name), ClusterParameterNames()); like != "" {
		return fmt.Errorf("there is no such parameter, did you mean %q?", like)
	}
	return errors.New("there is no such parameter")
}

// NeedsRestart reports whether nodes read a cluster's parameter only when they start.
func NeedsRestart(name string) bool {
	return CheckClusterParameterName(name) == nil && !config.Lookup(name).In(config.Runtime)
}

// CheckClusterParameter validates one entry of Cluster.Parameters. CheckHeadLimit compares them with each other.
func CheckClusterParameter(name, value string) error {
	if err := CheckClusterParameterName(name); err != nil {
		return err
	}
	kind := config.Lookup(name).Kind
	if err := kind.Validate(value); err != nil {
		return err
	}
	switch v, _ := kind.Parse(value); {
	case kind.Type == config.TypeInteger && len(value) > 1 && strings.ContainsAny(value[:1], "0+"): // a flag would read it as octal
		return fmt.Errorf("must be written as %s, not %q", v.Text, value)
	case name == "lease-ttl":
		return checkLease(value)
	case name == "segment-size":
		return checkSegment(v.Int)
	case name == "segment-age" && !isDuration(value, 100*time.Millisecond, time.Hour):
		return fmt.Errorf("must be a duration between 100ms and 1h, such as 1s, not %q", value)
	case name == "scrub-interval" && !isDuration(value, 0, 0) && !isDuration(value, time.Second, 365*24*time.Hour):
		return fmt.Errorf("must be 0, or a duration between 1s and 365d, such as 12h, not %q", value)
	case name == "scrub-rate" && v.Int < 64<<10:
		return fmt.Errorf("must be at least 64kb, not %q", value)
	}
	return nil
}

// isDuration accepts Go's notation and whole days, which the configuration file of every node takes.
func isDuration(text string, least, most time.Duration) bool {
	d, err := time.ParseDuration(text)
	if digits, inDays := strings.CutSuffix(text, "d"); inDays {
		var days uint64
		days, err = strconv.ParseUint(digits, 10, 16)
		d = time.Duration(days) * 24 * time.Hour
	}
	return err == nil && least <= d && d <= most
}

func (c *Cluster) validateParameters(p *Problems) {
	for _, name := range slices.Sorted(maps.Keys(c.Parameters)) {
		p.check("parameters."+name, CheckClusterParameter(name, c.Parameters[name]))
	}
	if c.Drill && len(c.Parameters) > 0 {
		p.add("parameters", "a drill follows the parameters of cluster %s, and cannot have its own", c.RestoreFrom)
	}
}
