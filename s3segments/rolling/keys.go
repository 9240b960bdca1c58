package rolling

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	suffix = ".json"
	// writeField is the user metadata with a write's number, or with noticeMark.
	writeField = "write"
	noticeMark = "notice"
)

// keyOf returns the key with an index. A value is named by its first key, whose index is 0.
func keyOf(name string, index int) string {
	if index == 0 {
		return name
	}
	return fmt.Sprintf("%s-%010d%s", strings.TrimSuffix(name, suffix), index, suffix)
}

// parseKey is the inverse of keyOf.
func parseKey(key string) (name string, index int) {
	if stem, number, ok := strings.CutLast(key, "-"); ok {
		n, err := strconv.Atoi(strings.TrimSuffix(number, suffix))
		if name = stem + suffix; err == nil && keyOf(name, n) == key {
			return name, n
		}
	}
	return key, 0
}

// objects are those of one value. One that is missing has no Key.
type objects struct {
	first  s3segments.ObjectInfo
	newest s3segments.ObjectInfo // of the others
	older  []string              // in ascending order
}

// Listing is the values under a prefix.
type Listing struct {
	Names  []string
	store  *s3segments.Store
	values map[string]objects
}

// List finds any number of values with one listing.
func List(ctx context.Context, store *s3segments.Store, prefix string) (Listing, error) {
	l := Listing{store: store, values: map[string]objects{}}
	err := store.List(ctx, prefix, func(o s3segments.ObjectInfo) error {
		name, index := parseKey(o.Key)
		v, known := l.values[name]
		if !known {
			l.Names = append(l.Names, name)
		}
		switch {
		case index == 0:
			v.first = o
		case v.newest.Key == "":
			v.newest = o
		default:
			v.older, v.newest = append(v.older, v.newest.Key), o
		}
		l.values[name] = v
		return nil
	})
	return l, err
}

func listOne(ctx context.Context, store *s3segments.Store, name string) (Listing, error) {
	return List(ctx, store, strings.TrimSuffix(name, suffix))
}
