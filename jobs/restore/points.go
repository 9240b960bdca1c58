package restore

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Point is a place in the log of one shard.
type Point = snapshot.CutPoint

// Points are places in the logs of different shards.
type Points []Point

// String is a list of SHARD:ENTRY or SHARD:ENTRY+UNITS, separated by commas.
func (ps Points) String() string {
	texts := make([]string, len(ps))
	for i, p := range ps {
		if texts[i] = fmt.Sprintf("%d:%d", p.Shard, p.Seq); p.Units > 0 {
			texts[i] += "+" + strconv.Itoa(p.Units)
		}
	}
	return strings.Join(texts, ",")
}

var pointText = regexp.MustCompile(`^(\d{1,9}):(\d{1,19})(?:\+(\d{1,9}))?$`)

// ParsePoints reads what Points.String writes.
func ParsePoints(text string) (ps Points, _ error) {
	for one := range strings.SplitSeq(text, ",") {
		m := pointText.FindStringSubmatch(one)
		if m == nil {
			return nil, errors.New("must be SHARD:ENTRY, or several of those separated by commas")
		}
		var p Point // the pattern keeps the numbers in range
		p.Shard, _ = strconv.Atoi(m[1])
		p.Seq, _ = strconv.ParseUint(m[2], 10, 64)
		p.Units, _ = strconv.Atoi(m[3])
		ps = append(ps, p)
	}
	return ps, nil
}

// problem returns why the points are invalid in any cluster, or "".
func (ps Points) problem() string {
	seen := map[int]bool{}
	for _, p := range ps {
		switch {
		case p.Shard < 0 || p.Shard > etcdfence.MaxShard:
			return fmt.Sprintf("shards are numbered from 0 to %d", etcdfence.MaxShard)
		case p.Units < 0:
			return "the number of units must be positive"
		case seen[p.Shard]:
			return fmt.Sprintf("shard %d is named twice", p.Shard)
		}
		seen[p.Shard] = true
	}
	return ""
}
