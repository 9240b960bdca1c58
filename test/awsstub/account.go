package awsstub

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"

	"github.com/hashicorp/terraform-plugin-go/tfprotov5"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// AccountVariable, when it is set, has a served stub take every apply, with made-up
// values for what AWS decides: an account in which the order of what is made and
// deleted can be seen. Its buckets hold objects, always: as in AWS, one is deleted with
// force_destroy only.
const AccountVariable = "REDOUBT_AWS_STUB_ACCOUNT"

// DataVariable holds the account's answers to data sources: a JSON object with the
// attributes of each type.
const DataVariable = "REDOUBT_AWS_STUB_DATA"

// account is the server that takes applies. It keeps nothing: Terraform's state says
// what there is.
type account struct{ server }

// serving is the server that the environment asks for.
func serving(s server) tfprotov5.ProviderServer {
	if os.Getenv(AccountVariable) != "" {
		return account{s}
	}
	return s
}

func (account) ConfigureProvider(context.Context, *tfprotov5.ConfigureProviderRequest) (*tfprotov5.ConfigureProviderResponse, error) {
	return &tfprotov5.ConfigureProviderResponse{}, nil
}

func (a account) UpgradeResourceState(_ context.Context, request *tfprotov5.UpgradeResourceStateRequest) (*tfprotov5.UpgradeResourceStateResponse, error) {
	kind := a.schema.ResourceSchemas[request.TypeName].ValueType()
	value, err := request.RawState.Unmarshal(kind)
	if err != nil {
		return nil, fmt.Errorf("reading the state of an %s: %w", request.TypeName, err)
	}
	state, err := tfprotov5.NewDynamicValue(kind, value)
	return &tfprotov5.UpgradeResourceStateResponse{UpgradedState: &state}, err
}

func (account) ReadResource(_ context.Context, request *tfprotov5.ReadResourceRequest) (*tfprotov5.ReadResourceResponse, error) {
	return &tfprotov5.ReadResourceResponse{NewState: request.CurrentState}, nil
}

func (account) ReadDataSource(_ context.Context, request *tfprotov5.ReadDataSourceRequest) (*tfprotov5.ReadDataSourceResponse, error) {
	var answers map[string]json.RawMessage
	if err := json.Unmarshal([]byte(os.Getenv(DataVariable)), &answers); err != nil {
		return nil, fmt.Errorf("reading %s: %w", DataVariable, err)
	}

	answer, ok := answers[request.TypeName]
	if !ok {
		return nil, fmt.Errorf("%s has no %s", DataVariable, request.TypeName)
	}
	return &tfprotov5.ReadDataSourceResponse{State: &tfprotov5.DynamicValue{JSON: answer}}, nil
}

func (a account) PlanResourceChange(_ context.Context, request *tfprotov5.PlanResourceChangeRequest) (*tfprotov5.PlanResourceChangeResponse, error) {
	schema := a.schema.ResourceSchemas[request.TypeName]
	isNew, err := request.PriorState.IsNull()
	if err != nil {
		return nil, err
	}

	planned, err := a.decided(schema, request.ProposedNewState, func(_ string, kind tftypes.Type, value tftypes.Value) tftypes.Value {
		if isNew && value.IsNull() {
			return tftypes.NewValue(kind, tftypes.UnknownValue)
		}
		return value
	})
	return &tfprotov5.PlanResourceChangeResponse{PlannedState: planned}, err
}

func (a account) ApplyResourceChange(_ context.Context, request *tfprotov5.ApplyResourceChangeRequest) (*tfprotov5.ApplyResourceChangeResponse, error) {
	schema := a.schema.ResourceSchemas[request.TypeName]
	gone, err := request.PlannedState.IsNull()
	if err != nil {
		return nil, err
	}
	if gone && request.TypeName == "aws_s3_bucket" {
		if err := deletable(schema, request.PriorState); err != nil {
			return &tfprotov5.ApplyResourceChangeResponse{NewState: request.PriorState, Diagnostics: []*tfprotov5.Diagnostic{
				{Severity: tfprotov5.DiagnosticSeverityError, Summary: "deleting S3 Bucket", Detail: err.Error()},
			}}, nil
		}
	}
	made, err := a.decided(schema, request.PlannedState, func(name string, kind tftypes.Type, value tftypes.Value) tftypes.Value {
		if value.IsKnown() {
			return value
		}
		if name == "id" {
			// A test recognizes a replacement by its new ID.
			return tftypes.NewValue(kind, "made-up-"+rand.Text())
		}
		if kind.Is(tftypes.String) {
			return tftypes.NewValue(kind, "made-up")
		}
		return tftypes.NewValue(kind, nil)
	})
	return &tfprotov5.ApplyResourceChangeResponse{NewState: made}, err
}

// deletable is the answer to the deletion of a bucket.
func deletable(schema *tfprotov5.Schema, state *tfprotov5.DynamicValue) error {
	value, err := state.Unmarshal(schema.ValueType())
	if err != nil {
		return err
	}
	var bucket map[string]tftypes.Value
	if err := value.As(&bucket); err != nil {
		return err
	}
	force := false
	if v := bucket["force_destroy"]; !v.IsNull() {
		if err := v.As(&force); err != nil {
			return err
		}
	}
	if !force {
		return fmt.Errorf("BucketNotEmpty: The bucket you tried to delete is not empty")
	}
	return nil
}

// decided has each attribute that AWS may decide go through a function.
func (account) decided(schema *tfprotov5.Schema, state *tfprotov5.DynamicValue, decide func(string, tftypes.Type, tftypes.Value) tftypes.Value) (*tfprotov5.DynamicValue, error) {
	kind := schema.ValueType()
	value, err := state.Unmarshal(kind)
	if err != nil || value.IsNull() {
		return state, err
	}
	var fields map[string]tftypes.Value
	if err := value.As(&fields); err != nil {
		return nil, err
	}
	for _, attribute := range schema.Block.Attributes {
		if attribute.Computed {
			fields[attribute.Name] = decide(attribute.Name, attribute.Type, fields[attribute.Name])
		}
	}
	next, err := tfprotov5.NewDynamicValue(kind, tftypes.NewValue(kind, fields))
	return &next, err
}
