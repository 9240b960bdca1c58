package config

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestDeclarationsAreConsistent(t *testing.T) {
	for _, settings := range [][]*Setting{all, DevFlags()} {
		seen := map[string]bool{}
		for _, s := range settings {
			for _, name := range s.Names() {
				if seen[name] {
					t.Errorf("%s is declared twice", name)
				}
				seen[name] = true
			}
			if s.Help == "" || s.Kind.name == "" {
				t.Errorf("%s needs a help text and a kind", s.Name)
			}
			if s.Default != "" && s.DefaultNote != "" {
				t.Errorf("%s has both a default and a note in its place", s.Name)
			}
			if err := s.Kind.Validate(s.Default); s.Default != "" && s.Kind.name != protectedPath.name && err != nil {
				t.Errorf("the default of %s %v", s.Name, err)
			}
		}
	}
	for _, s := range all {
		switch {
		case !s.In(Node) && !s.In(ConfigGet):
			t.Errorf("%s can be neither given nor read", s.Name)
		case (s.In(DevFlag) || s.In(DevConf)) && !s.In(Node):
			t.Errorf("%s is a setting of dev's nodes but not of redoubt node", s.Name)
		case s.In(Group) && !s.In(Runtime) && !s.In(Node|ConfigGet):
			t.Errorf("%s is in parameter groups, but no node could apply it", s.Name)
		case s.Fixed != "" && !s.In(Runtime):
			t.Errorf("%s has an answer to CONFIG SET, which it is not available in", s.Name)
		}
	}
}

func TestGroupsOfferOrExplainEveryParameter(t *testing.T) {
	for s := range In(ConfigGet) {
		for _, name := range s.Names() {
			if offered, why := s.In(Group) && name == s.Name, WhyNotInGroups(name); offered == (why != "") {
				t.Errorf("%s: offered is %v and the reason is %q: declare it with either Group or NotInGroups", name, offered, why)
			}
		}
	}
	for name, want := range map[string]string{
		"lua-time-limit": "its name is busy-reply-threshold", "slaveof": "etcd", "tls-unknown": "tls_enabled", "hz": "no effect",
	} {
		if why := WhyNotInGroups(name); !strings.Contains(why, want) {
			t.Errorf("%s: %q, want %q in it", name, why, want)
		}
	}
	if why := WhyNotInGroups("unknown"); why != "" {
		t.Errorf("an unknown name: %q", why)
	}
}

func TestParse(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       Value
	}{
		{"maxmemory", "1k", Value{"1000", 1000}},
		{"maxmemory", "1KB", Value{"1024", 1024}},
		{"maxmemory-clients", "10%", Value{"10%", -10}},
		{"maxmemory-policy", "AllKeys-LRU", Value{Text: "allkeys-lru"}},
		{"protected-mode", "YES", Value{"yes", 1}},
		{"log-retention", "48h", Value{"2d", int64(48 * time.Hour)}},
		{"hz", "9999", Value{"500", 500}},
		{"cluster-link-sendbuf-limit", "", Value{"0", 0}},
		{"shutdown-on-sigint", "force SAVE", Value{Text: "save force"}},
	} {
		if got, err := Lookup(c.name).Kind.Parse(c.text); err != nil || got != c.want {
			t.Errorf("%s %q: %v, %v; want %v", c.name, c.text, got, err, c.want)
		}
	}
}

// CONFIG SET rejects a value in Redis's words; other places say what they expected.
func TestErrors(t *testing.T) {
	for _, c := range [][4]string{
		{"timeout", "x", "argument couldn't be parsed into an integer", `must be a whole number between 0 and 2147483647, not "x"`},
		{"maxmemory", "1GiB", "argument must be a memory value", `must be an amount of memory such as 64mb, not "1GiB"`},
		{"proto-max-bulk-len", "1", "argument must be between 1048576 and 536870912 inclusive", `must be between 1048576 and 536870912 bytes, not "1"`},
		{"latency-tracking", "on", "argument must be 'yes' or 'no'", `must be yes or no, not "on"`},
		{"save", "1", "Invalid save parameters", "Invalid save parameters"},
	} {
		kind := Lookup(c[0]).Kind
		if _, err := kind.Parse(c[1]); err == nil || err.Error() != c[2] {
			t.Errorf("Parse of %s %q: %v, want %s", c[0], c[1], err, c[2])
		}
		if err := kind.Validate(c[1]); err == nil || err.Error() != c[3] {
			t.Errorf("Validate of %s %q: %v, want %s", c[0], c[1], err, c[3])
		}
	}
}

func TestFields(t *testing.T) {
	type options struct {
		Limit    int64         `setting:"head-limit"`
		TTL      time.Duration `setting:"lease-ttl"`
		Policy   string        `setting:"maxmemory-policy"`
		Tracking bool          `setting:"latency-tracking"`
		Other    int
	}
	var a, b options
	fields := FieldsOf(&a)
	var texts []string
	for name := range fields.Sorted() {
		if text := fields.Text(name); text != "" && text != "no" {
			t.Errorf("%s is %q before it is set", name, text)
		}
		fields.SetDefault(Lookup(name))
		FieldsOf(&b).Copy(name, fields)
		texts = append(texts, fields.Text(name))
	}
	if want := (options{Limit: 256 << 20, TTL: 2 * time.Second, Policy: "noeviction", Tracking: true}); a != want || b != want {
		t.Errorf("defaults %+v, copied %+v; want %+v", a, b, want)
	}
	if want := []string{"268435456", "yes", "2s", "noeviction"}; !slices.Equal(texts, want) {
		t.Errorf("as text %q, want %q", texts, want)
	}
}
