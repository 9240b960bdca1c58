package provider

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// core drives the provider through version 6 of the plugin protocol, with the calls and consistency checks of
// Terraform's resource lifecycle. Configurations are in JSON.
type core struct {
	server  tfprotov6.ProviderServer
	schemas *tfprotov6.GetProviderSchemaResponse
}

func startCore(t *testing.T, config string) *core {
	t.Helper()
	c := &core{server: providerserver.NewProtocol6(&redoubt{"test", func(string) string { return "" }})()}
	var err error
	c.schemas, err = c.server.GetProviderSchema(t.Context(), &tfprotov6.GetProviderSchemaRequest{})
	noError(t, err, c.schemas.Diagnostics)
	r, err := c.server.ConfigureProvider(t.Context(), &tfprotov6.ConfigureProviderRequest{
		TerraformVersion: "1.11.0", Config: pack(t, parseConfig(t, c.schemas.Provider, config)),
	})
	noError(t, err, r.Diagnostics)
	return c
}

func noError(t *testing.T, err error, diagnostics []*tfprotov6.Diagnostic) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range diagnostics {
		if d.Severity == tfprotov6.DiagnosticSeverityError {
			t.Fatalf("%s: %s", d.Summary, d.Detail)
		}
	}
}

func pack(t *testing.T, v tftypes.Value) *tfprotov6.DynamicValue {
	t.Helper()
	d, err := tfprotov6.NewDynamicValue(v.Type(), v)
	noError(t, err, nil)
	return &d
}

func unpack(t *testing.T, s *tfprotov6.Schema, d *tfprotov6.DynamicValue) tftypes.Value {
	t.Helper()
	v, err := d.Unmarshal(s.ValueType())
	noError(t, err, nil)
	return v
}

// as returns a copy of an object's attributes or of a collection's elements, or a primitive value.
func as[T any](t *testing.T, v tftypes.Value) (to T) {
	t.Helper()
	noError(t, v.Copy().As(&to), nil)
	return to
}

// parseConfig decodes a configuration. As in Terraform, a repeatable block that is absent is empty, not null.
func parseConfig(t *testing.T, s *tfprotov6.Schema, config string) tftypes.Value {
	t.Helper()
	attributes := as[map[string]tftypes.Value](t, unpack(t, s, &tfprotov6.DynamicValue{JSON: []byte(config)}))
	for _, b := range s.Block.BlockTypes {
		if b.Nesting != tfprotov6.SchemaNestedBlockNestingModeSingle && attributes[b.TypeName].IsNull() {
			attributes[b.TypeName] = tftypes.NewValue(b.ValueType(), []tftypes.Value{})
		}
	}
	return tftypes.NewValue(s.ValueType(), attributes)
}

// propose is Terraform's proposed new state: the configuration, with prior values for computed attributes that it omits.
func propose(t *testing.T, block *tfprotov6.SchemaBlock, prior, config tftypes.Value) tftypes.Value {
	t.Helper()
	if prior.IsNull() || config.IsNull() {
		return config
	}
	before, proposed := as[map[string]tftypes.Value](t, prior), as[map[string]tftypes.Value](t, config)
	for _, a := range block.Attributes {
		if a.Computed && proposed[a.Name].IsNull() {
			proposed[a.Name] = before[a.Name]
		}
	}
	for _, b := range block.BlockTypes {
		switch b.Nesting {
		case tfprotov6.SchemaNestedBlockNestingModeSingle:
			proposed[b.TypeName] = propose(t, b.Block, before[b.TypeName], proposed[b.TypeName])
		case tfprotov6.SchemaNestedBlockNestingModeList:
			old, all := as[[]tftypes.Value](t, before[b.TypeName]), as[[]tftypes.Value](t, proposed[b.TypeName])
			for i := range min(len(old), len(all)) {
				all[i] = propose(t, b.Block, old[i], all[i])
			}
			proposed[b.TypeName] = tftypes.NewValue(b.ValueType(), all)
		}
	}
	return tftypes.NewValue(config.Type(), proposed)
}

// instance is one resource in the state.
type instance struct {
	*core
	kind    string
	schema  *tfprotov6.Schema
	state   tftypes.Value // null: it does not exist
	private []byte
}

func (c *core) resource(kind string) *instance {
	s := c.schemas.ResourceSchemas[kind]
	return &instance{core: c, kind: kind, schema: s, state: tftypes.NewValue(s.ValueType(), nil)}
}

// clone returns an instance with the same state, as a second copy of a state file has it.
func (r *instance) clone() *instance {
	other := *r
	return &other
}

func (r *instance) refresh(t *testing.T) {
	t.Helper()
	if r.state.IsNull() {
		return
	}
	read, err := r.server.ReadResource(t.Context(), &tfprotov6.ReadResourceRequest{TypeName: r.kind, CurrentState: pack(t, r.state), Private: r.private})
	noError(t, err, read.Diagnostics)
	r.state, r.private = unpack(t, r.schema, read.NewState), read.Private
}

// plan validates, refreshes and plans. A null configuration plans the deletion.
func (r *instance) plan(t *testing.T, config tftypes.Value) *tfprotov6.PlanResourceChangeResponse {
	t.Helper()
	if !config.IsNull() {
		valid, err := r.server.ValidateResourceConfig(t.Context(), &tfprotov6.ValidateResourceConfigRequest{
			TypeName: r.kind, Config: pack(t, config),
			ClientCapabilities: &tfprotov6.ValidateResourceConfigClientCapabilities{WriteOnlyAttributesAllowed: true},
		})
		noError(t, err, valid.Diagnostics)
	}
	r.refresh(t)
	plan, err := r.server.PlanResourceChange(t.Context(), &tfprotov6.PlanResourceChangeRequest{
		TypeName: r.kind, PriorState: pack(t, r.state), PriorPrivate: r.private, Config: pack(t, config),
		ProposedNewState: pack(t, propose(t, r.schema.Block, r.state, config)),
	})
	noError(t, err, plan.Diagnostics)
	return plan
}

// change plans and applies a change in place, and checks that the result has every value that the plan knew.
func (r *instance) change(t *testing.T, config tftypes.Value) {
	t.Helper()
	plan := r.plan(t, config)
	planned := unpack(t, r.schema, plan.PlannedState)
	if planned.Equal(r.state) || !r.state.IsNull() && len(plan.RequiresReplace) > 0 {
		t.Fatalf("%s: want a change in place, got replacement by %v and the plan %v", r.kind, plan.RequiresReplace, planned)
	}
	applied, err := r.server.ApplyResourceChange(t.Context(), &tfprotov6.ApplyResourceChangeRequest{
		TypeName: r.kind, PriorState: pack(t, r.state), PlannedState: plan.PlannedState, PlannedPrivate: plan.PlannedPrivate, Config: pack(t, config),
	})
	noError(t, err, applied.Diagnostics)
	r.state, r.private = unpack(t, r.schema, applied.NewState), applied.Private
	if !r.state.IsFullyKnown() {
		t.Fatalf("%s: unknown values after the apply: %v", r.kind, r.state)
	}
	noError(t, tftypes.Walk(planned, func(at *tftypes.AttributePath, want tftypes.Value) (bool, error) {
		if !want.IsFullyKnown() {
			return want.IsKnown(), nil
		}
		got, _, err := tftypes.WalkAttributePath(r.state, at)
		if err == nil && !want.Equal(got.(tftypes.Value)) {
			t.Errorf("%s: %v was planned as %v and applied as %v", r.kind, at, want, got)
		}
		return false, err
	}), nil)
}

// apply creates or updates the resource, and checks that the next plan is empty.
func (r *instance) apply(t *testing.T, config string) {
	t.Helper()
	r.change(t, parseConfig(t, r.schema, config))
	r.wantEmptyPlan(t, config)
}

func (r *instance) wantEmptyPlan(t *testing.T, config string) {
	t.Helper()
	planned := unpack(t, r.schema, r.plan(t, parseConfig(t, r.schema, config)).PlannedState)
	if !planned.Equal(r.state) {
		diff, err := r.state.Diff(planned)
		t.Errorf("%s: the plan is not empty: %v (%v)", r.kind, diff, err)
	}
}

// destroy deletes the resource, and checks that a refresh of the old state finds it gone.
func (r *instance) destroy(t *testing.T) {
	t.Helper()
	stale := r.clone()
	r.change(t, tftypes.NewValue(r.schema.ValueType(), nil))
	if stale.refresh(t); !stale.state.IsNull() {
		t.Errorf("%s still exists: %v", r.kind, stale.state)
	}
}

// wantImport imports the resource into an empty state and compares that with this one, except for the named attributes.
func (r *instance) wantImport(t *testing.T, except ...string) *instance {
	t.Helper()
	want := as[map[string]tftypes.Value](t, r.state)
	found, err := r.server.ImportResourceState(t.Context(), &tfprotov6.ImportResourceStateRequest{TypeName: r.kind, ID: as[string](t, want["id"])})
	noError(t, err, found.Diagnostics)
	imported := r.resource(r.kind)
	imported.state, imported.private = unpack(t, r.schema, found.ImportedResources[0].State), found.ImportedResources[0].Private
	imported.refresh(t)
	got := as[map[string]tftypes.Value](t, imported.state)
	for _, name := range except {
		delete(want, name)
	}
	for name := range want {
		if !want[name].Equal(got[name]) {
			t.Errorf("%s: %s is %v, but imported as %v", r.kind, name, want[name], got[name])
		}
	}
	return imported
}

// data reads a data source and returns its attributes.
func (c *core) data(t *testing.T, kind, config string) map[string]tftypes.Value {
	t.Helper()
	s := c.schemas.DataSourceSchemas[kind]
	read, err := c.server.ReadDataSource(t.Context(), &tfprotov6.ReadDataSourceRequest{TypeName: kind, Config: pack(t, parseConfig(t, s, config))})
	noError(t, err, read.Diagnostics)
	return as[map[string]tftypes.Value](t, unpack(t, s, read.State))
}
