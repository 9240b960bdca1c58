package stats

import (
	"errors"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// percentiles are those that INFO latencystats tells, between 0 and 100.
type percentiles []float64

var usualPercentiles = percentiles{50, 99, 99.9}

// Names of percentiles have six decimals at most, as Redis prints them.
func percentileName(p float64) string {
	text := strconv.FormatFloat(p, 'f', 6, 64)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

// String is what CONFIG GET answers.
func (ps percentiles) String() string {
	names := make([]string, len(ps))
	for i, p := range ps {
		names[i] = percentileName(p)
	}
	return strings.Join(names, " ")
}

// PercentilesParam is the parameter that names those of INFO latencystats.
const PercentilesParam = "latency-tracking-info-percentiles"

// parsePercentiles reads numbers with one space between each two.
func parsePercentiles(v string) (percentiles, error) {
	if v == "" {
		return nil, nil
	}
	var ps percentiles
	for word := range strings.SplitSeq(v, " ") {
		p, ok := resp.ParseDouble([]byte(word))
		switch {
		case !ok:
			return nil, command.Error("Invalid " + PercentilesParam + " parameters")
		case p < 0 || p > 100:
			return nil, errors.New(PercentilesParam + " parameters should sit between [0.0,100.0]")
		}
		ps = append(ps, p)
	}
	return ps, nil
}

// of tells the percentiles of a histogram in microseconds, as INFO does.
func (ps percentiles) of(h *histogram) string {
	text := make([]byte, 0, 64)
	for i, p := range ps {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, "p"+percentileName(p)+"="...)
		text = strconv.AppendFloat(text, float64(h.percentile(p).Nanoseconds())/1000, 'f', 3, 64)
	}
	return string(text)
}

// Percentiles are those that INFO latencystats tells.
func (s *Stats) Percentiles() string { return s.percentiles.String() }

// SetPercentiles changes them.
func (s *Stats) SetPercentiles(v string) error {
	ps, err := parsePercentiles(v)
	if err == nil {
		s.percentiles = ps
		s.called(func(_ *command.Command, c *Command) { c.summarized = 0 })
	}
	return err
}
