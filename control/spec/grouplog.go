package spec

import (
	"cmp"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/bytesize"
	"github.com/redoubtdb/redoubt/internal/config"
)

const (
	minSegment, maxSegment = 64 << 10, 1 << 30
	// A node needs room in its log head for headSegments segments and headSlack.
	headSegments, headSlack = 4, 128 << 10
)

// checkLog refuses settings of the log with which no node would start.
func (g *ParameterGroup) checkLog(p *Problems) {
	if text, set := g.Parameters["lease-ttl"]; set {
		if ttl, err := time.ParseDuration(text); err != nil || ttl < time.Second || ttl > time.Hour || ttl%time.Second != 0 {
			p.add("parameters.lease-ttl", "must be whole seconds between 1s and 1h, such as 5s, not %q", text)
		}
	}
	segment, badSegment := g.size("segment-size")
	head, badHead := g.size("head-limit")
	switch least := headSegments*segment + headSlack; {
	case badSegment != nil || badHead != nil: // checkParameter reports those
	case segment < minSegment || segment > maxSegment:
		p.add("parameters.segment-size", "must be between 64kb and 1gb, not %v", bytesize.Size(segment))
	case head < least:
		p.add("parameters.head-limit", "must be at least %dkb for a segment-size of %v, but is %v", (least+1023)>>10, bytesize.Size(segment), bytesize.Size(head))
	}
}

// size returns a parameter or its default, in bytes.
func (g *ParameterGroup) size(name string) (int64, error) {
	s := config.Lookup(name)
	v, err := s.Kind.Parse(cmp.Or(g.Parameters[name], s.Default))
	return v.Int, err
}
