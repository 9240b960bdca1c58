package flags

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/redoubtdb/redoubt/internal/config/redisconf"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// FileEntry is a key of a configuration file and its value.
type FileEntry struct {
	Key   string // in lower case
	Line  int
	value *yaml.Node // a scalar, or a list of scalars
}

// text returns the value exactly as written. YAML's types are ignored, because a password such as 0123 or yes is
// text.
func (s FileEntry) text() string {
	if s.value.Kind != yaml.SequenceNode {
		return s.value.Value
	}
	parts := make([]string, len(s.value.Content))
	for i, e := range s.value.Content {
		parts[i] = e.Value
	}
	return strings.Join(parts, ",")
}

// ReadConfig returns the entries of a flat YAML file in order. For a redis.conf, it returns a *RedisConfError.
func ReadConfig(path string) ([]FileEntry, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if redisconf.Is(b) {
		return nil, &RedisConfError{path, b}
	}
	settings, err := parseConfig(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return settings, nil
}

func parseConfig(b []byte) ([]FileEntry, error) {
	b, err := textfile.Decode(b)
	if err != nil {
		return nil, err
	}
	d := yaml.NewDecoder(bytes.NewReader(b))
	var doc, more yaml.Node
	if err := d.Decode(&doc); errors.Is(err, io.EOF) {
		return nil, nil // nothing but comments
	} else if err != nil {
		return nil, explainYAML(b, err)
	}
	if err := d.Decode(&more); err == nil && !isNull(more.Content[0]) {
		return nil, fmt.Errorf("line %d: a second document starts here: remove the --- before it", more.Content[0].Line)
	} else if err != nil && !errors.Is(err, io.EOF) {
		return nil, explainYAML(b, err)
	}
	root := doc.Content[0]
	if isNull(root) {
		return nil, nil
	}
	if root.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: must be a list of \"flag: value\" lines, with a space after the colon", root.Line)
	}
	anchors := referencedAnchors(root)
	settings := make([]FileEntry, 0, len(root.Content)/2)
	lines := map[string]int{}
	for i := 0; i < len(root.Content); i += 2 {
		k := root.Content[i]
		s := FileEntry{Key: strings.ToLower(k.Value), Line: k.Line, value: root.Content[i+1]}
		if first, ok := lines[s.Key]; ok {
			return nil, fmt.Errorf("line %d: %s is already set in line %d: remove one of them", s.Line, s.Key, first)
		}
		lines[s.Key] = s.Line
		if s.value, err = resolveAliases(s.value, anchors); err != nil {
			return nil, fmt.Errorf("line %d: %s %w", s.Line, s.Key, err)
		}
		settings = append(settings, s)
	}
	slices.SortFunc(settings, func(a, b FileEntry) int { return cmp.Compare(a.Key, b.Key) })
	return settings, nil
}

// resolveAliases returns a value with its aliases replaced, if it is a scalar or a list of scalars.
func resolveAliases(n *yaml.Node, anchors map[string]bool) (*yaml.Node, error) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	// Letters that mean something to YAML at the beginning of a value would be lost.
	if n.Anchor != "" && !anchors[n.Anchor] {
		return nil, fmt.Errorf("starts with &, which is special in YAML: put the value in quotes, '&%s'", strings.TrimSpace(n.Anchor+" "+n.Value))
	}
	if n.Style&yaml.TaggedStyle != 0 && !strings.HasPrefix(n.Tag, "!!") {
		return nil, fmt.Errorf("starts with !, which is special in YAML: put the value in quotes, '%s'", strings.TrimSpace(n.Tag+" "+n.Value))
	}
	switch {
	case isNull(n):
		return nil, fmt.Errorf("has no value: write one, '' for an empty string, or remove the line%s", quoteHint(n))
	case n.Kind == yaml.ScalarNode:
		return n, nil
	case n.Kind != yaml.SequenceNode:
		return nil, errors.New("must be a plain value or a list, not a nested mapping")
	}
	list := *n
	list.Content = slices.Clone(n.Content)
	for i, e := range n.Content {
		e, err := resolveAliases(e, anchors)
		if err == nil && e.Kind == yaml.SequenceNode {
			err = errors.New("must be a plain value")
		}
		if err != nil {
			return nil, fmt.Errorf("(item %d of the list, line %d) %w", i+1, n.Content[i].Line, err)
		}
		list.Content[i] = e
	}
	return &list, nil
}

// isNull reports a value that is not there, or is written as null or ~.
func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

func quoteHint(n *yaml.Node) string {
	if n.Value == "" {
		return ""
	}
	return fmt.Sprintf("; if you mean the string %s, write it in quotes", n.Value)
}

// referencedAnchors returns the anchors that aliases refer to.
func referencedAnchors(n *yaml.Node) map[string]bool {
	names := map[string]bool{}
	var walk func(*yaml.Node)
	walk = func(n *yaml.Node) {
		if n.Kind == yaml.AliasNode {
			names[n.Value] = true
			return
		}
		for _, c := range n.Content {
			walk(c)
		}
	}
	walk(n)
	return names
}

var yamlLine = regexp.MustCompile(`line (\d+)`)

// explainYAML adds advice to the most common parser errors.
func explainYAML(b []byte, err error) error {
	m := yamlLine.FindStringSubmatch(err.Error())
	if m == nil {
		return err
	}
	// The parser counts from 0 in some messages: a tab is looked for around the line.
	var n int
	fmt.Sscan(m[1], &n) //nolint:errcheck // digits
	lines := strings.Split(strings.ReplaceAll(string(b), "\r\n", "\n"), "\n")
	for i := max(n-1, 0); i < min(n+2, len(lines)); i++ {
		if indent, _, _ := strings.Cut(lines[i], strings.TrimLeft(lines[i], " \t")); strings.Contains(indent, "\t") {
			return fmt.Errorf("line %d begins with a tab, which YAML does not allow: use spaces (%w)", i+1, err)
		}
	}
	return err
}
