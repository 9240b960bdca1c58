package effects

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
)

func unchanged() Change {
	state := func() State {
		c := spec.NewCluster("shop")
		c.NodeMemory, c.EngineVersion, c.SnapshotRetentionLimit, c.MirrorStore = 1<<30, "1.2.0", 7, "west"
		c.Default()
		return State{Cluster: c, Settings: map[string]string{}, Users: map[string]string{"default": "off", "app": "#secret on +@all"}}
	}
	return Change{
		Before: state(), After: state(),
		Status: spec.ClusterStatus{EngineVersion: "1.2.0", Shards: []spec.ShardStatus{{Nodes: []spec.NodeStatus{{Name: "n1", AvailabilityZone: "a"}, {Name: "n2", AvailabilityZone: "b"}}}}},
		Nodes:  []etcdfence.NodeInfo{{Memory: etcdfence.NodeMemory{Used: 360 << 20, Policy: "noeviction"}}},
	}
}

// check compares the kinds of the effects, in which "!" marks an irreversible one, and looks for a text.
func check(t *testing.T, name string, got []wire.Effect, kinds, text string) {
	t.Helper()
	var have []string
	for _, e := range got {
		have = append(have, string(e.Kind)+map[bool]string{true: "!"}[e.Irreversible])
	}
	if all := fmt.Sprint(got); strings.Join(have, " ") != kinds || !strings.Contains(all, text) || strings.Contains(all, "secret") || strings.Contains(all, "%!") {
		t.Errorf("%s: got %s %s, want %s with %q", name, have, all, kinds, text)
	}
}

func TestOfChange(t *testing.T) {
	shrink := func(policy string) func(*Change) {
		return func(c *Change) { c.After.NodeMemory, c.Nodes[0].Memory.Policy = 256<<20, policy }
	}
	set := func(name, value string) func(*Change) { return func(c *Change) { c.After.Settings[name] = value } }
	user := func(name, rules string) func(*Change) { return func(c *Change) { c.After.Users[name] = rules } }
	for name, k := range map[string]struct {
		edit        func(*Change)
		kinds, text string
	}{
		"description":             {func(c *Change) { c.After.Description = "x" }, "", ""},
		"shrink above the data":   {func(c *Change) { c.After.NodeMemory = 768 << 20 }, "restart", "node_memory from 1GiB to 768MiB"},
		"shrink a cache":          {shrink("allkeys-lru"), "loss! restart", "evicts about 50%"},
		"shrink with TTLs":        {shrink("volatile-ttl"), "loss! restart", "keys with a TTL"},
		"shrink without eviction": {shrink("noeviction"), "risk restart", "writes are rejected"},
		"shrink and evict":        {func(c *Change) { shrink("noeviction")(c); set("maxmemory-policy", "allkeys-lfu")(c) }, "loss! risk restart change", "allkeys-lfu evicts"},
		"shrink and add shards":   {func(c *Change) { shrink("allkeys-lru")(c); c.After.NumShards = 4 }, "restart change", "from 1 to 4"},
		"shrink without nodes":    {func(c *Change) { shrink("")(c); c.Nodes = nil }, "risk restart", "No node reports"},
		"shrink a standby": {func(c *Change) {
			shrink("allkeys-lru")(c)
			c.Status.Region = &spec.RegionStatus{Role: spec.RoleStandby}
		}, "risk restart", "standby"},
		"too few shards":    {func(c *Change) { c.Before.NumShards, c.Nodes[0].Memory.Used = 2, 1<<30 }, "close risk", "cannot finish"},
		"no replica":        {func(c *Change) { c.After.NumReplicasPerShard, c.After.RestartedAt = 0, "now" }, "close risk restart", "is replaced"},
		"zones":             {func(c *Change) { c.After.AvailabilityZones = []string{"a", "c"} }, "restart", ": n2."},
		"implied defaults":  {func(c *Change) { c.After.DefaultsVersion = 1 }, "", ""},
		"new defaults":      {func(c *Change) { c.After.DefaultsVersion = 2 }, "restart", "defaults_version"},
		"cluster mode":      {func(c *Change) { c.After.ClusterMode = spec.ModeEnabled }, "close! restart", "cluster client"},
		"CA":                {func(c *Change) { c.After.CAGeneration++ }, "close!", "cannot be undone"},
		"other port":        {func(c *Change) { c.Status.ClusterEndpoint.Port, c.After.EndpointPorts = 7000, []int{7001} }, "close", "7001"},
		"same port":         {func(c *Change) { c.Status.ClusterEndpoint.Port, c.After.EndpointPorts = 7000, []int{7000} }, "", ""},
		"first key":         {func(c *Change) { c.After.KMSKeyARN = "file:/b" }, "risk restart change!", "New snapshots are not encrypted either"},
		"first key, sealed": {func(c *Change) { c.After.KMSKeyARN, c.After.EncryptSnapshots = "file:/b", true }, "restart change!", "always need a key. Older snapshots and log segments stay readable"},
		"first key, standby": {func(c *Change) {
			c.After.KMSKeyARN, c.Status.Region = "file:/b", &spec.RegionStatus{Role: spec.RoleStandby}
		}, "risk risk restart change!", "clear text until the primary has the key too. Next, run `redoubt cluster update shop --kms-key-arn file:/b --wait` in the primary region"},
		"other key":          {func(c *Change) { c.Before.KMSKeyARN, c.After.KMSKeyARN = "file:/a", "file:/b" }, "restart change", "Keep file:/a"},
		"plain snapshots":    {func(c *Change) { c.Before.EncryptSnapshots = true }, "risk restart", "not encrypted"},
		"upgrade":            {func(c *Change) { c.After.EngineVersion = "1.3.0" }, "restart change", "finalized"},
		"rollback":           {func(c *Change) { c.After.EngineVersion = "1.0.0" }, "risk restart", "rolled back from 1.2.0 to 1.0.0"},
		"no mirror":          {func(c *Change) { c.After.MirrorStore = spec.NoMirror }, "risk", "west"},
		"mirror retention":   {func(c *Change) { c.After.MirrorRetention = "1h" }, "loss!", "from 7d"},
		"snapshot retention": {func(c *Change) { c.After.SnapshotRetentionLimit = 2 }, "loss!", "from 7 to 2 days"},
		"longer history":     {set("log-retention", "3d"), "change", "without a restart"},
		"host's history":     {func(c *Change) { set("log-retention", "3d")(c); c.Nodes[0].LogRetention = "7d" }, "loss! change", "from 7d to 3d"},
		"unset history":      {func(c *Change) { c.Before.Settings["log-retention"], c.Nodes[0].LogRetention = "7d", "7d" }, "loss! change", "to its default"},
		"tuning":             {set("segment-age", "1s"), "restart", "segment-age from its default to 1s"},
		"timeout":            {set("timeout", "5"), "close change", "idle for 5 s"},
		"maxclients":         {set("maxclients", "5"), "risk change", "5 connections"},
		"databases":          {set("databases", "2"), "risk restart", "database 2"},
		"dialect":            {set("module-dialect", "valkey"), "risk change", "valkey instead of redis"},
		"new user":           {user("new", "#secret on"), "change", "new can log in"},
		"removed user":       {func(c *Change) { delete(c.After.Users, "app") }, "close", "app is removed"},
		"user off":           {user("app", "#secret off +@all"), "close", "turned off"},
		"second password":    {user("app", "#secret #secret2 on +@all"), "", ""},
		"replaced password":  {user("app", "#secret2 on +@all"), "close", "former password"},
		"permissions":        {user("app", "#secret on +@read"), "risk", `from "on +@all" to "on +@read"`},
		"open access":        {user("default", "nopass on +@all"), "risk", "without a password"},
		"end of open access": {func(c *Change) { c.Before.Users["default"] = "nopass on +@all" }, "close", "do not log in"},
	} {
		c := unchanged()
		k.edit(&c)
		check(t, name, OfChange(c), k.kinds, k.text)
	}
}

// A dry run would call a change of an unknown field harmless.
func TestEveryClusterFieldIsClassified(t *testing.T) {
	const (
		described = `engine_version num_shards num_replicas_per_shard node_memory acl_name parameter_group_name parameters cluster_mode
			snapshot_retention_limit availability_zones kms_key_arn encrypt_snapshots ca_generation restarted_at mirror_store mirror_retention
			defaults_version endpoint_ports default_user`
		harmless   = "description tags snapshot_window maintenance_window upgrade_policy deletion_protection"
		atCreation = "skip_unsupported skip_unsupported_indexes allow_incomplete standby drill inherit -"
	)
	known := slices.Concat(strings.Fields(described), strings.Fields(harmless), strings.Fields(atCreation), spec.Replaces)
	for _, f := range reflect.VisibleFields(reflect.TypeFor[spec.Cluster]()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); !slices.Contains(known, name) {
			t.Errorf("describe the effects of %s in OfChange, and list it here", name)
		}
	}
}

func TestDeletions(t *testing.T) {
	c, none := &spec.Cluster{Name: "shop"}, spec.ClusterStatus{}
	check(t, "plain", OfClusterDeletion(c, none, FinalSnapshot{}), "loss! close", "without a final snapshot")
	check(t, "temporary", OfClusterDeletion(c, none, FinalSnapshot{"x", true}), "loss! close change", "for 7 days")
	check(t, "named", OfClusterDeletion(c, none, FinalSnapshot{Name: "last"}), "loss! close change", "Snapshot last")
	check(t, "found", OfClusterDeletion(c, spec.ClusterStatus{DataOrigin: spec.DataFound}, FinalSnapshot{}), "change close", "is kept")
	check(t, "drill", OfClusterDeletion(&spec.Cluster{Drill: true, RestoreFrom: "shop"}, none, FinalSnapshot{}), "loss! close", "shop keeps its data")
	c.Standby, c.MirrorStore = true, "west"
	for role, kinds := range map[string]string{spec.RoleStandby: "risk close", spec.RolePrimary: "loss! close change"} {
		check(t, role, OfClusterDeletion(c, spec.ClusterStatus{Region: &spec.RegionStatus{Role: role}}, FinalSnapshot{}), kinds, "")
	}
	check(t, "snapshot", OfDeletion(&spec.Snapshot{Name: "first"}), "loss!", "first")
	check(t, "user", OfDeletion(&spec.User{AccessString: "on", PasswordHashes: []string{"secret"}}), "change", `"on"`)
	check(t, "group", OfDeletion(&spec.ParameterGroup{Parameters: map[string]string{"timeout": "5"}}), "change", "timeout=5")
}
