package api_test

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/browse"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/live"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/control/yamljson"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// document is as much of OpenAPI as the tests look at.
type document struct {
	Paths      map[string]map[string]json.RawMessage `json:"paths"`
	Components struct {
		Schemas    map[string]schema          `json:"schemas"`
		Parameters map[string]json.RawMessage `json:"parameters"`
		Responses  map[string]json.RawMessage `json:"responses"`
	} `json:"components"`
}

type schema struct {
	AllOf []struct {
		Ref string `json:"$ref"`
	} `json:"allOf"`
	Properties map[string]json.RawMessage `json:"properties"`
	Required   []string                   `json:"required"`
}

func readDocument(t *testing.T) (d document, text string) {
	t.Helper()
	b, err := os.ReadFile("openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := yamljson.Unmarshal(b, &d); err != nil {
		t.Fatal(err)
	}
	return d, string(b)
}

// The document has the routes that there are.
func TestOpenAPIRoutes(t *testing.T) {
	d, _ := readDocument(t)
	var described, served []string
	for path, item := range d.Paths {
		for method := range item {
			if method != "parameters" {
				described = append(described, strings.ToUpper(method)+" "+path)
			}
		}
	}
	for _, r := range api.Routes() {
		served = append(served, r.Method+" "+r.Path)
	}
	slices.Sort(described)
	slices.Sort(served)
	if !slices.Equal(described, served) {
		t.Errorf("described: %q\nserved: %q", described, served)
	}
}

// The document has the fields that the types have.
func TestOpenAPIFields(t *testing.T) {
	d, text := readDocument(t)
	types := map[string]reflect.Type{
		"UserStatus": reflect.TypeFor[spec.UserStatus](), "UnreadRules": reflect.TypeFor[spec.UnreadRules](), "SetStatus": reflect.TypeFor[spec.SetStatus](),
		"ReshardingStatus": reflect.TypeFor[spec.ReshardingStatus](), "ClusterStatus": reflect.TypeFor[spec.ClusterStatus](), "ShardStatus": reflect.TypeFor[spec.ShardStatus](), "NodeStatus": reflect.TypeFor[spec.NodeStatus](),
		"Endpoint": reflect.TypeFor[spec.Endpoint](), "SnapshotStatus": reflect.TypeFor[spec.SnapshotStatus](),
		"Health": api.Health, "Page": reflect.TypeFor[wire.List[string]](), "Resource": reflect.TypeFor[wire.Resource[string]](),
		"Source": reflect.TypeFor[wire.Source](), "SourceCheck": reflect.TypeFor[wire.SourceCheck](), "StreamNote": reflect.TypeFor[wire.StreamNote](),
		"NewImport": reflect.TypeFor[wire.NewImport](), "SwitchImport": reflect.TypeFor[wire.SwitchImport](), "Import": reflect.TypeFor[wire.Import](),
		"Deletion": reflect.TypeFor[wire.Deletion](), "Cluster": reflect.TypeFor[spec.Cluster](), "User": reflect.TypeFor[wire.User](),
		"UserInput": reflect.TypeFor[wire.UserInput](), "ACL": reflect.TypeFor[spec.ACL](), "ParameterGroup": reflect.TypeFor[spec.ParameterGroup](),
		"Snapshot": reflect.TypeFor[spec.Snapshot](), "DeleteCluster": reflect.TypeFor[wire.DeleteCluster](), "Failover": reflect.TypeFor[wire.Failover](),
		"Host": reflect.TypeFor[fleet.Host](), "Operation": reflect.TypeFor[wire.Operation](), "Progress": reflect.TypeFor[wire.Progress](),
		"Event": reflect.TypeFor[wire.Event](), "Token": reflect.TypeFor[wire.Token](), "NewToken": reflect.TypeFor[wire.NewToken](),
		"HealthReport": reflect.TypeFor[wire.Health](), "Condition": reflect.TypeFor[wire.Condition](), "Disk": reflect.TypeFor[wire.Disk](),
		"Settings": reflect.TypeFor[wire.Settings](), "Setting": reflect.TypeFor[wire.Setting](),
		"Probes": reflect.TypeFor[wire.Probes](), "EndpointProbe": reflect.TypeFor[wire.EndpointProbe](),
		"MachineHealth": reflect.TypeFor[wire.MachineHealth](), "ClusterHealth": reflect.TypeFor[wire.ClusterHealth](),
		"LiveCluster": reflect.TypeFor[live.Cluster](), "LiveShard": reflect.TypeFor[live.Shard](), "LiveNode": reflect.TypeFor[live.Node](),
		"EtcdCluster": reflect.TypeFor[wire.EtcdCluster](), "EtcdShard": reflect.TypeFor[wire.EtcdShard](), "RegisterEtcd": reflect.TypeFor[wire.RegisterEtcd](),
		"LiveStorage": reflect.TypeFor[live.Storage](), "LiveSnapshot": reflect.TypeFor[live.Snapshot](), "LiveLog": reflect.TypeFor[live.Log](),
		"LiveSegment": reflect.TypeFor[live.Segment](), "LiveKeys": reflect.TypeFor[live.Keys](), "LiveNodeKeys": reflect.TypeFor[live.NodeKeys](),
		"NodeReport": reflect.TypeFor[insight.Report](), "NodeTerm": reflect.TypeFor[insight.Term](), "NodeSample": reflect.TypeFor[insight.Sample](),
		"NodeKeys": reflect.TypeFor[insight.Keys](), "NodeSlow": reflect.TypeFor[insight.Slow](), "NodeHotKey": reflect.TypeFor[insight.HotKey](),
		"NodeSearch": reflect.TypeFor[insight.Search](), "NodeLargeKey": reflect.TypeFor[insight.LargeKey](), "NodeIndex": reflect.TypeFor[insight.Index](),
		"Bytes": reflect.TypeFor[browse.Bytes](), "Key": reflect.TypeFor[browse.Key](), "KeyPage": reflect.TypeFor[browse.Keys](), "Database": reflect.TypeFor[browse.Database](),
		"ValuePage": reflect.TypeFor[browse.Value](), "ValueItem": reflect.TypeFor[browse.Item](),
		"ConsumerGroup": reflect.TypeFor[browse.Group](), "Consumer": reflect.TypeFor[browse.Consumer](), "SearchProgress": reflect.TypeFor[wire.SearchProgress](),
		"FinalizeUpgrade": reflect.TypeFor[wire.FinalizeUpgrade](), "Finalization": reflect.TypeFor[wire.Finalization](), "UpgradeStatus": reflect.TypeFor[spec.UpgradeStatus](),
		"Issuer": reflect.TypeFor[spec.Issuer](), "IssuerStatus": reflect.TypeFor[spec.IssuerStatus](),
		"Plan": reflect.TypeFor[wire.Plan](), "Effect": reflect.TypeFor[wire.Effect](),
		"LostWrites":     reflect.TypeFor[wire.LostWrites](),
		"RestoreRequest": reflect.TypeFor[wire.RestoreRequest](), "RestoreBasis": reflect.TypeFor[wire.RestoreBasis](), "RestorePoint": reflect.TypeFor[wire.RestorePoint](), "RestoreShard": reflect.TypeFor[wire.RestoreShard](), "RestorePlan": reflect.TypeFor[wire.RestorePlan](),
		"RestoreKeys": reflect.TypeFor[wire.RestoreKeys](), "RestoreKey": reflect.TypeFor[wire.RestoreKey](), "StartRestore": reflect.TypeFor[wire.StartRestore](),
		"Restore": reflect.TypeFor[wire.Restore](), "RestoreProgress": reflect.TypeFor[wire.RestoreProgress](),
		"RegionStatus": reflect.TypeFor[spec.RegionStatus](), "Region": reflect.TypeFor[wire.Region](), "RegionPair": reflect.TypeFor[wire.RegionPair](),
		"ChangeRegion": reflect.TypeFor[wire.ChangeRegion](), "Promote": reflect.TypeFor[wire.Promote](),
		"StandbyFinding": reflect.TypeFor[wire.StandbyFinding](), "PromotionPreview": reflect.TypeFor[wire.PromotionPreview](), "ShardReach": reflect.TypeFor[wire.ShardReach](),
		"CreatedToken": reflect.TypeFor[wire.CreatedToken](), "Problem": reflect.TypeFor[wire.Problem](), "FieldProblem": reflect.TypeFor[spec.Problem](),
	}
	for name, s := range d.Components.Schemas {
		if _, ok := types[name]; !ok && len(s.Properties) > 0 && !strings.HasSuffix(name, "Resource") {
			t.Errorf("the document has a schema %s, of which no type is known", name)
		}
	}
	for name, typ := range types {
		described := d.properties(name)
		has := slices.Sorted(slices.Values(fieldsOf(typ)))
		if !slices.Equal(described, has) {
			t.Errorf("%s is described with %q\nand has %q", name, described, has)
		}
		for _, r := range d.Components.Schemas[name].Required {
			if !slices.Contains(has, r) {
				t.Errorf("%s requires %s, which it does not have", name, r)
			}
		}
	}
	for _, part := range strings.Split(text, `$ref: "`)[1:] {
		ref, _, _ := strings.Cut(part, `"`)
		if !d.has(ref) {
			t.Errorf("%s is referred to and not there", ref)
		}
	}
}

// properties are a schema's, with those of what it is made of.
func (d *document) properties(name string) []string {
	s := d.Components.Schemas[name]
	all := slices.Collect(maps.Keys(s.Properties))
	for _, of := range s.AllOf {
		all = append(all, d.properties(of.Ref[strings.LastIndex(of.Ref, "/")+1:])...)
	}
	slices.Sort(all)
	return all
}

func (d *document) has(ref string) bool {
	parts := strings.Split(ref, "/")
	if len(parts) != 4 || parts[0] != "#" || parts[1] != "components" {
		return false
	}
	_, s := d.Components.Schemas[parts[3]]
	_, p := d.Components.Parameters[parts[3]]
	_, r := d.Components.Responses[parts[3]]
	return map[string]bool{"schemas": s, "parameters": p, "responses": r}[parts[2]]
}

func fieldsOf(t reflect.Type) []string {
	var names []string
	for i := range t.NumField() {
		f := t.Field(i)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous {
			names = append(names, fieldsOf(f.Type)...)
		} else if name != "-" && f.IsExported() {
			names = append(names, name)
		}
	}
	return names
}
