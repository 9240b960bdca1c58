package golden

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Surface is what people and programs see of a version: by each thing, such as a command,
// what it has.
type Surface map[string]map[string]bool

func (s Surface) add(thing string, has ...string) {
	if s[thing] == nil {
		s[thing] = map[string]bool{}
	}
	for _, what := range has {
		s[thing][what] = true
	}
}

// String has a line for each thing: its name, and what it has, with tabs between.
func (s Surface) String() string {
	var b strings.Builder
	for _, thing := range slices.Sorted(maps.Keys(s)) {
		b.WriteString(strings.Join(append([]string{thing}, slices.Sorted(maps.Keys(s[thing]))...), "\t") + "\n")
	}
	return b.String()
}

// ParseSurface reads what String writes.
func ParseSurface(text string) Surface {
	s := Surface{}
	for line := range strings.Lines(text) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		s.add(fields[0], fields[1:]...)
	}
	return s
}

// Lacks says what of an earlier version's surface is missing here. More may be there.
func (s Surface) Lacks(earlier Surface) (missing []string) {
	for _, thing := range slices.Sorted(maps.Keys(earlier)) {
		if s[thing] == nil {
			missing = append(missing, thing)
			continue
		}
		for _, had := range slices.Sorted(maps.Keys(earlier[thing])) {
			if !s[thing][had] && !s.hasValue(thing, had) {
				missing = append(missing, thing+" "+had)
			}
		}
	}
	return missing
}

// hasValue says whether a field that had none now has a value, which may be any.
func (s Surface) hasValue(thing, had string) bool {
	name, empty := strings.CutSuffix(had, " null")
	if empty {
		for has := range s[thing] {
			if strings.HasPrefix(has, name+" ") {
				return true
			}
		}
	}
	return false
}

// lasting are the fields of answers whose values stay; of others it is the kind.
var lasting = regexp.MustCompile(`^go\.sh|\.spec\.|\.(type|kind|resource|role|reason|digest|keys|ok|code)$`)

// addField takes in a field of a JSON object, and those below it: each object at any depth
// is a thing, and all elements of an array together are one.
func (s Surface) addField(object, name string, v any) {
	path := object + "." + name
	kind := "null"
	switch v := v.(type) {
	case map[string]any:
		kind = "object"
		for field, value := range v {
			s.addField(path, field, value)
		}
	case []any:
		kind = "array"
		for _, e := range v {
			s.addField(object, name+"[]", e)
		}
	case string:
		kind = "string"
	case float64:
		kind = "number"
	case bool:
		kind = "boolean"
	}
	if lasting.MatchString(path) && !slices.Contains([]string{"object", "array", "null"}, kind) {
		b, _ := json.Marshal(v) // it was read from JSON
		kind = string(b)
	}
	s.add(object, name+" "+kind)
}

// addPrinted takes in what a script has printed: JSON objects and arrays. A number or a
// text says of what those behind it are, such as the line of the script.
func (s Surface) addPrinted(script string, printed []byte) error {
	at := script
	for d := json.NewDecoder(bytes.NewReader(printed)); ; {
		var v any
		switch err := d.Decode(&v); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("%s: %w", at, err)
		}
		switch v := v.(type) {
		case float64, string:
			at = fmt.Sprintf("%s:%v", script, v)
		case map[string]any:
			for name, field := range v {
				s.addField(at, name, field)
			}
		case []any:
			for _, e := range v {
				s.addField(at, "[]", e)
			}
		}
	}
}

var (
	commandLine = regexp.MustCompile(`^  ([a-z][a-z-]*) +\S`)
	flagLine    = regexp.MustCompile(`^ +(?:(-\w), )?--([a-z0-9-]+)(?:\[=true\|false\])?(?: (\w+))?   .*?(?:\(default ("[^"]*"|\S+)\))?$`)
	// What a flag is by default stays, but for sizes, durations and the name of the host.
	tuned     = regexp.MustCompile(`^\d+[a-zA-Z]`)
	aliasLine = regexp.MustCompile(`^  (\w+(?:, \w+)+)$`)
)

// fullHelp runs a command line that has --help, and unfolds the flags that its output leaves out.
func fullHelp(ctx context.Context, program string, args []string) (out string, code int, err error) {
	c := testenv.Command{Name: "redoubt", Path: program, Args: args, Env: environment}
	if out, code, err = testenv.Run(ctx, c); !strings.Contains(out, "\nUse --help-all ") {
		return out, code, err
	}
	c.Args = append(slices.Clone(args), "--help-all")
	return testenv.Run(ctx, c)
}

// addCommands takes in the commands of a program below some words, and their flags with
// what they are without them, from its --help.
func (s Surface) addCommands(t testenv.TB, program string, words ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, code, err := fullHelp(ctx, program, append(words, "--help"))
	if err != nil || code != 0 {
		t.Fatalf("redoubt %s --help: exit code %d, %v\n%s", strings.Join(words, " "), code, err, out)
	}
	name := strings.Join(append([]string{"redoubt"}, words...), " ")
	s.add(name)
	_, usage, _ := strings.Cut(out, "\nUsage:\n")
	heading := ""
	host, _ := os.Hostname()
	for line := range strings.Lines(usage) {
		line = strings.TrimSuffix(line, "\n")
		if line != "" && line[0] != ' ' {
			heading = line
		} else if f := flagLine.FindStringSubmatch(line); f != nil && f[2] != "help" {
			s.add(name, strings.TrimSpace("--"+f[2]+" "+f[3]))
			if f[1] != "" {
				s.add(name, f[1])
			}
			if f[4] != "" && !tuned.MatchString(f[4]) && f[4] != strconv.Quote(host) {
				s.add(name, "--"+f[2]+"="+f[4])
			}
		} else if aliases := aliasLine.FindStringSubmatch(line); aliases != nil {
			for _, other := range strings.Split(aliases[1], ", ") {
				if other != words[len(words)-1] {
					s.add(name, "or "+other)
				}
			}
		} else if sub := commandLine.FindStringSubmatch(line); sub != nil && heading != "" && heading != "Examples:" && sub[1] != "help" {
			s.addCommands(t, program, append(slices.Clone(words), sub[1])...)
		}
	}
}

var (
	sample = regexp.MustCompile(`^(\w+)(?:\{(.*)\})? `)
	label  = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

// addMetrics takes in the metrics of a dev, with their labels.
func (s Surface) addMetrics(l *Laptop) error {
	resp, err := http.Get(l.Metrics)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(b)) {
		m := sample.FindStringSubmatch(line)
		if m == nil || !strings.HasPrefix(m[1], "redoubt_") {
			continue // comments, and what the client library says of itself
		}
		s.add("metric " + m[1])
		for _, pair := range label.FindAllStringSubmatch(m[2], -1) {
			s.add("metric "+m[1], pair[1])
		}
	}
	return nil
}

// addInfo takes in the fields of INFO.
func (s Surface) addInfo(l *Laptop) error {
	text, err := l.Databases()(0).Info(context.Background(), "everything").Result()
	section := ""
	for line := range strings.Lines(text) {
		if name, ok := strings.CutPrefix(line, "# "); ok {
			section = strings.TrimSpace(name)
		} else if name, _, ok := strings.Cut(line, ":"); ok && !strings.HasSuffix(section, "stats") {
			s.add("INFO "+section, name)
		}
	}
	return err
}

// addOpenAPI takes in the types of the API's parameters and fields, by its own description.
func (s Surface) addOpenAPI(l *Laptop) error {
	_, answer := l.API("GET", "/v1/openapi.json", "")
	var api struct{ Paths, Components map[string]map[string]any }
	if err := json.Unmarshal([]byte(answer), &api); err != nil {
		return err
	}
	for _, part := range []map[string]map[string]any{api.Paths, api.Components} {
		for path, all := range part {
			for name, v := range all {
				s.addTypes("API "+path+" "+name, "", v)
			}
		}
	}
	return nil
}

// addTypes takes in each type that is named in a part of the API's description.
func (s Surface) addTypes(thing, path string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for name, field := range v {
			if text, ok := field.(string); ok && (name == "type" || name == "$ref") {
				s.add(thing, strings.TrimSpace(path+" "+text))
			} else {
				s.addTypes(thing, path+"."+name, field)
			}
		}
	case []any:
		for _, e := range v {
			s.addTypes(thing, path+"[]", e)
		}
	}
}
