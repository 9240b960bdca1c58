package wire

import (
	"fmt"
	"strconv"
	"strings"
)

// Info is the fields of INFO.
type Info map[string]string

// Info asks the server about itself.
func (c *Conn) Info() (Info, error) {
	r, err := c.Do("INFO")
	if err != nil {
		return nil, fmt.Errorf("INFO: %w", err)
	}
	in := pairs(r.String(), "\n", ":")
	for _, rest := range strings.Split(r.String(), "\nmodule:name=")[1:] {
		name, _, _ := strings.Cut(rest, ",")
		in["module:"+name] = "loaded"
	}
	return in, nil
}

// HasModule reports whether the server lists a module.
func (in Info) HasModule(name string) bool { return in["module:"+name] != "" }

func pairs(text, between, within string) Info {
	in := Info{}
	for pair := range strings.SplitSeq(text, between) {
		if name, value, ok := strings.Cut(strings.TrimSpace(pair), within); ok {
			in[name] = value
		}
	}
	return in
}

// Int is a field as a number, 0 if it is none.
func (in Info) Int(name string) int64 {
	n, _ := strconv.ParseInt(in[name], 10, 64)
	return n
}

// Offset is how many bytes the server's replication stream has had.
func (in Info) Offset() int64 { return in.Int("master_repl_offset") }

// Before tells whether the server is older than a version of Redis.
func (in Info) Before(major, minor int) bool {
	var a, b int
	_, err := fmt.Sscanf(in["redis_version"], "%d.%d", &a, &b)
	return err == nil && (a < major || a == major && b < minor)
}

// Count is what a database holds.
type Count struct {
	Keys, Expiring int64
	FieldsExpire   bool // some hash has a field that expires
}

// Databases are those that have keys, by number.
func (in Info) Databases() map[int]Count {
	all := map[int]Count{}
	for name, value := range in {
		number, ok := strings.CutPrefix(name, "db")
		if db, err := strconv.Atoi(number); ok && err == nil {
			f := pairs(value, ",", "=")
			all[db] = Count{f.Int("keys"), f.Int("expires"), f.Int("subexpiry")+f.Int("keys_with_volatile_items") > 0}
		}
	}
	return all
}

// Keys is the number of keys in all databases.
func (in Info) Keys() (n int64) {
	for _, c := range in.Databases() {
		n += c.Keys
	}
	return n
}

// Replica is a replica as its primary sees it.
type Replica struct {
	Port   int64 // that it has announced
	Online bool
	Lag    int64 // seconds since its last acknowledgement
}

// Replicas are those that are connected, in any order.
func (in Info) Replicas() (all []Replica) {
	for name, value := range in {
		number, ok := strings.CutPrefix(name, "slave")
		if _, err := strconv.Atoi(number); ok && err == nil {
			f := pairs(value, ",", "=")
			all = append(all, Replica{f.Int("port"), f["state"] == "online", f.Int("lag")})
		}
	}
	return all
}
