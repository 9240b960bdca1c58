package browse

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

const (
	// maxScanStep is the largest COUNT of a SCAN. It bounds how long other clients wait.
	maxScanStep = 1000
	// maxScanned is roughly how many keys are examined for one page.
	maxScanned = 200_000
)

// IsType reports whether TYPE can return a name for an existing key.
func IsType(name string) bool {
	_, ok := datatype.Named(name)
	return ok
}

// Key describes a key without its value.
type Key struct {
	Name   Bytes  `json:"name"`
	Type   string `json:"type"`             // "none": it does not exist; "": its name is too long to look it up
	TTL    int64  `json:"ttl_ms,omitempty"` // absent: it does not expire
	Length int64  `json:"length"`           // bytes of a string, or elements
	Memory int64  `json:"memory"`           // as MEMORY USAGE estimates it
}

// Keys is a page of a search.
type Keys struct {
	Items     []Key      `json:"items"`
	Next      string     `json:"next,omitempty"` // absent: the search is complete
	Databases []Database `json:"databases"`
}

// Search returns the next keys that match a pattern and, unless it is "", a type. A page may be empty although the
// search is not complete. Errors include ErrCursor and ErrStale.
func (b *Browser) Search(pattern, ofType, cursor string) (*Keys, error) {
	names, next, err := b.names(cmp.Or(pattern, "*"), ofType, cursor)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(names, func(a, b respreply.Reply) int { return bytes.Compare(a.Text, b.Text) })
	keys, err := b.describe(names)
	keys = slices.DeleteFunc(keys, func(k Key) bool { return k.Type == "none" || ofType != "" && k.Type != "" && k.Type != ofType })
	return &Keys{Items: keys, Next: next, Databases: b.databases}, err
}

// isName reports whether a pattern matches only itself, and so needs no scan.
func isName(pattern string) bool { return pattern != "" && !strings.ContainsAny(pattern, `*?[\`) }

func (b *Browser) names(pattern, ofType, cursor string) (names []respreply.Reply, next string, err error) {
	if isName(pattern) {
		return []respreply.Reply{{Text: []byte(pattern)}}, "", nil
	}
	if cursor, err = b.scanCursor(cursor); err != nil {
		return nil, "", err
	}
	for step, scanned := pageItems, 0; ; step = min(2*step, maxScanStep) {
		command := []string{"SCAN", cursor, "MATCH", pattern, "COUNT", strconv.Itoa(step)}
		if ofType != "" {
			command = append(command, "TYPE", ofType)
		}
		r, err := b.conn.Do(command...)
		if err != nil {
			return nil, "", err
		}
		cursor, names, scanned = r.At(0).String(), append(names, r.At(1).List...), scanned+step
		if cursor == "0" || len(names) >= pageItems/2 || scanned >= maxScanned {
			b.scanned += scanned
			return names, b.nextScan(cursor), nil
		}
	}
}

// describe looks keys up in two round trips.
func (b *Browser) describe(names []respreply.Reply) ([]Key, error) {
	var commands [][]string
	for _, name := range names {
		key := name.String()
		commands = append(commands, []string{"TYPE", key}, []string{"PTTL", key}, []string{"MEMORY", "USAGE", key})
	}
	r, err := b.conn.All(commands...)
	if err != nil {
		return nil, err
	}
	keys := make([]Key, len(names))
	var measured []*Key
	commands = nil
	for i, name := range names {
		k := &keys[i]
		if k.Name = bytesOf(name); name.Omitted > 0 {
			continue
		}
		k.Type, k.TTL, k.Memory = r[3*i].String(), max(r[3*i+1].Int(), 0), r[3*i+2].Int()
		if length, _ := datatype.Named(k.Type); length != "" {
			measured, commands = append(measured, k), append(commands, []string{length, name.String()})
		} else if k.Type == keyspace.JSONTypeName {
			measured = append(measured, k, k)
			commands = append(commands, []string{"JSON.OBJLEN", name.String(), "$"}, []string{"JSON.ARRLEN", name.String(), "$"})
		}
	}
	if r, err = b.conn.Pipe(commands...); err != nil {
		return nil, err
	}
	for i, k := range measured {
		k.Length += r[i].Int() + r[i].At(0).Int() // a JSON command replies with an array; 0 if the type has just changed
	}
	return keys, nil
}
