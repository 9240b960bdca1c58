// Package searchdata builds the RDB records of search modules, of which there are no packages to test with.
package searchdata

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
)

// Record is what a module saves outside keys. An item is an int, a float64, a string, or a []any of items.
func Record(moduleType string, version int, items ...any) string {
	id := uint64(0)
	for _, c := range moduleType {
		id = id<<6 | uint64(strings.IndexRune("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_", c))
	}
	return "\xf7" + length(id<<10|uint64(version)) + encode(1) + encode(items) + "\x00"
}

func length(n uint64) string { return string(binary.BigEndian.AppendUint64([]byte{0x81}, n)) }

func encode(item any) (text string) {
	switch v := item.(type) {
	case int:
		return "\x02" + length(uint64(v))
	case float64:
		return string(binary.LittleEndian.AppendUint64([]byte{4}, math.Float64bits(v)))
	case string:
		return "\x05" + length(uint64(len(v))) + v
	case []any:
		for _, e := range v {
			text += encode(e)
		}
		return text
	}
	panic(fmt.Sprintf("a module saves no %T", item))
}

// RediSearch is the record of indexes with the definition ON HASH PREFIX 1 "" SCHEMA n NUMERIC.
func RediSearch(names ...string) string {
	items := []any{len(names)}
	for _, name := range names {
		items = append(items, name+"\x00", 0x73, 1, "n\x00", 0, 2, 0, -1, "HASH\x00", 1, "\x00", 0, 0, 0, 0, 1.0, 0, 0, 0)
	}
	return Record("ft_index0", 23, items)
}

// File is an RDB file of records, without a checksum.
func File(records ...string) string {
	return "REDIS0011" + strings.Join(records, "") + "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
}
