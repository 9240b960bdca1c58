package changes

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/wal"
)

// ParseChange reads a line that AppendJSON has written.
func ParseChange(line []byte) (c Change, err error) {
	if err := json.Unmarshal(line, &c); err != nil {
		return c, fmt.Errorf("cannot parse a change: %w", err)
	}
	if len(c.Values) > 0 {
		c.findEffects()
	}
	return c, nil
}

// findEffects sets Value.Effect, which is not in the JSON.
func (c *Change) findEffects() {
	type name struct {
		db  int
		key string
	}
	last := map[name]int{}
	for i, f := range c.Effects {
		dbs := []int{f.DB}
		if len(f.Command) > 0 && slices.Contains([]string{"MOVE", "COPY"}, string(f.Command[0])) {
			logged := wal.Effect{DB: f.DB}
			for _, arg := range f.Command {
				logged.Args = append(logged.Args, arg)
			}
			if r, err := reachOf(logged); err == nil {
				dbs = r.dbs
			}
		}
		for _, key := range f.Keys {
			for _, db := range dbs {
				last[name{db, string(key)}] = i
			}
		}
	}
	for i, v := range c.Values {
		c.Values[i].Effect = last[name{v.DB, string(v.Key)}]
	}
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Position) UnmarshalText(text []byte) (err error) {
	*p, err = ParsePosition(string(text))
	return err
}
