package aof

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// kind is what a file of a manifest is for.
type kind string

const (
	base      kind = "b"
	increment kind = "i"
	history   kind = "h"
)

type member struct {
	name string
	seq  uint64
	kind kind
}

// maxManifest bounds a manifest, in bytes.
const maxManifest = 16 << 20

// readManifest reads which files hold the data, in the order in which they are loaded.
func readManifest(path string) ([]member, error) {
	b, err := readStart(path, maxManifest+1)
	if err != nil {
		return nil, err
	}
	if len(b) > maxManifest {
		return nil, fmt.Errorf("%w: %s is larger than %d bytes, too large for a manifest", ErrCorrupt, path, maxManifest)
	}
	members, err := parseManifest(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return members, nil
}

func parseManifest(b []byte) ([]member, error) {
	b, err := textfile.Decode(b)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	var first *member
	var increments []member
	last := uint64(0)
	for i, line := range bytes.Split(b, []byte("\n")) {
		if line = bytes.TrimSpace(line); len(line) == 0 || line[0] == '#' {
			continue
		}
		m, err := parseMember(line)
		switch {
		case err != nil:
			err = fmt.Errorf("%w: line %d of the manifest: %w", ErrCorrupt, i+1, err)
		case m.kind == base && first != nil:
			err = fmt.Errorf("%w: line %d of the manifest names a second base, %s", ErrCorrupt, i+1, m.name)
		case m.kind == increment && m.seq <= last:
			err = fmt.Errorf("%w: line %d of the manifest: sequence number %d is not greater than %d", ErrCorrupt, i+1, m.seq, last)
		}
		if err != nil {
			return nil, err
		}
		switch m.kind {
		case base:
			first = &m
		case increment:
			increments, last = append(increments, m), m.seq
		}
	}
	if first != nil {
		increments = append([]member{*first}, increments...)
	}
	if len(increments) == 0 {
		return nil, fmt.Errorf("%w: the manifest names no files", ErrCorrupt)
	}
	return increments, nil
}

// parseMember reads a line of names and values. Names that are not known are passed over, as
// redis-server does.
func parseMember(line []byte) (m member, err error) {
	words, ok := resp.SplitArgs(line)
	if !ok || len(words)%2 != 0 {
		return m, fmt.Errorf("%q is not a list of names and values", line)
	}
	for i := 0; i < len(words); i += 2 {
		switch value := string(words[i+1]); strings.ToLower(string(words[i])) {
		case "file":
			m.name = value
		case "seq":
			if m.seq, err = strconv.ParseUint(value, 10, 63); err != nil {
				return m, fmt.Errorf("%q is not a number", value)
			}
		case "type":
			m.kind = kind(value)
		}
	}
	switch {
	case m.name == "" || m.name != filepath.Base(m.name) || m.name == "." || m.name == "..":
		return m, fmt.Errorf("%q is not a file name in the manifest's directory", m.name)
	case m.kind != base && m.kind != increment && m.kind != history:
		return m, fmt.Errorf("type %q is not b, i or h", m.kind)
	case m.seq == 0:
		return m, fmt.Errorf("%s has no sequence number", m.name)
	}
	return m, nil
}
