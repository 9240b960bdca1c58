package spec

import (
	"cmp"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

const (
	minSegment, maxSegment = 64 << 10, 1 << 30
	// A node needs room in its log head for headSegments segments and headSlack.
	headSegments, headSlack = 4, 128 << 10
)

// checkLog refuses settings of the log with which no node would start.
func (g *ParameterGroup) checkLog(p *Problems) {
	if text, set := g.Parameters["lease-ttl"]; set {
		p.check("parameters.lease-ttl", checkLease(text))
	}
	segment, badSegment := sizeOf(g.Parameters, "segment-size", bytesize.ParseRedis)
	_, badHead := sizeOf(g.Parameters, "head-limit", bytesize.ParseRedis)
	switch err := checkSegment(segment); {
	case badSegment != nil || badHead != nil: // checkParameter reports those
	case err != nil:
		p.check("parameters.segment-size", err)
	default:
		p.check("parameters.head-limit", CheckHeadLimit(g.Parameters))
	}
}

func checkLease(text string) error {
	if ttl, err := time.ParseDuration(text); err != nil || ttl < time.Second || ttl > time.Hour || ttl%time.Second != 0 {
		return fmt.Errorf("must be whole seconds between 1s and 1h, such as 5s, not %q", text)
	}
	return nil
}

func checkSegment(size int64) error {
	if size < minSegment || size > maxSegment {
		return fmt.Errorf("must be between 64kb and 1gb, not %v", bytesize.Size(size))
	}
	return nil
}

// CheckHeadLimit compares head-limit with segment-size in all of a node's settings. It ignores invalid sizes.
func CheckHeadLimit(settings map[string]string) error {
	segment, badSegment := sizeOf(settings, "segment-size", bytesize.Parse)
	head, badHead := sizeOf(settings, "head-limit", bytesize.Parse)
	if least := headSegments*segment + headSlack; badSegment == nil && badHead == nil && head < least {
		return fmt.Errorf("must be at least %dkb for a segment-size of %v, but is %v", (least+1023)>>10, bytesize.Size(segment), bytesize.Size(head))
	}
	return nil
}

// sizeOf returns a setting or its default, in bytes.
func sizeOf(settings map[string]string, name string, parse func(string) (bytesize.Size, error)) (int64, error) {
	n, err := parse(cmp.Or(settings[name], config.Lookup(name).Default))
	return int64(n), err
}
