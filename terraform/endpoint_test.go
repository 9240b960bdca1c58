package terraform_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/blues/jsonata-go"

	"github.com/redoubtdb/redoubt/test/awsstub"
)

const endpointProbe = `
terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

module "endpoint" {
  source                  = "../aws/modules/endpoint"
  name                    = "shop"
  region                  = "eu-central-1"
  account_id              = "123456789012"
  partition               = "aws"
  zone_id                 = "Z1"
  address                 = "db.shop.internal"
  autoscaling_group_names = ["shop-hosts-a", "shop-hosts-b"]
}
`

// states is a definition in Amazon's States Language, as far as modules/endpoint uses it.
type states struct {
	StartAt string
	States  map[string]struct {
		Type, Resource, Next, Default string
		Arguments, Output             any
		Choices                       []struct{ Condition, Next string }
		End                           bool
	}
}

// aws answers a call of an SDK, by the last part of its name.
type aws func(call string, arguments any) any

// run carries the states out, and returns the calls that were made.
func (s *states) run(t *testing.T, ask aws) (calls []string) {
	t.Helper()
	var input any
	for at := s.StartAt; ; {
		state, ok := s.States[at]
		if !ok || len(calls) > len(s.States) {
			t.Fatalf("there is no state %q, or no end after %q", at, calls)
		}
		switch state.Type {
		case "Succeed":
			return calls
		case "Choice":
			at = state.Default
			for _, c := range state.Choices {
				if evaluated(t, c.Condition, map[string]any{"input": input}) == true {
					at = c.Next
					break
				}
			}
		case "Task":
			call := state.Resource[strings.LastIndex(state.Resource, ":")+1:]
			calls = append(calls, call)
			result := ask(call, evaluated(t, state.Arguments, map[string]any{"input": input}))
			if state.End {
				return calls
			}
			input = evaluated(t, state.Output, map[string]any{"input": input, "result": result})
			at = state.Next
		default:
			t.Fatalf("state %s is a %q", at, state.Type)
		}
	}
}

// evaluated is a value with the expressions in it replaced by what they are.
func evaluated(t *testing.T, v any, states map[string]any) any {
	t.Helper()
	switch v := v.(type) {
	case string:
		text, isExpression := strings.CutPrefix(v, "{%")
		if !isExpression {
			return v
		}
		e, err := jsonata.Compile(strings.TrimSuffix(text, "%}"))
		if err == nil {
			err = e.RegisterVars(map[string]any{"states": states})
		}
		if err != nil {
			t.Fatalf("%s: %v", v, err)
		}
		got, err := e.Eval(nil)
		if err != nil {
			t.Fatalf("%s: %v", v, err)
		}
		return plain(t, got)
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = evaluated(t, v[i], states)
		}
		return out
	case map[string]any:
		out := map[string]any{}
		for k := range v {
			out[k] = evaluated(t, v[k], states)
		}
		return out
	}
	return v
}

// plain is a value as JSON has it.
func plain(t *testing.T, v any) (out any) {
	t.Helper()
	b, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// definition applies modules/endpoint, and returns what its state machine does.
func definition(t *testing.T) *states {
	t.Helper()
	b := newBench(t)
	b.environment = append(b.environment, awsstub.AccountVariable+"=1")
	const folder = "probe"
	write(t, filepath.Join(b.dir, folder, "main.tf"), endpointProbe)
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")
	b.mustRun(t, folder, "apply", "-auto-approve", "-no-color")
	output, err := b.run(folder, "show", "-no-color", "-json")
	if err != nil {
		t.Fatal(output)
	}
	var shown struct {
		Values struct {
			Root struct {
				Modules []struct {
					Resources []struct {
						Type   string
						Values struct{ Definition string }
					}
				} `json:"child_modules"`
			} `json:"root_module"`
		}
	}
	if err := json.Unmarshal([]byte(output), &shown); err != nil {
		t.Fatal(err)
	}
	for _, r := range shown.Values.Root.Modules[0].Resources {
		if r.Type == "aws_sfn_state_machine" {
			var s states
			if err := json.Unmarshal([]byte(r.Values.Definition), &s); err != nil {
				t.Fatal(err)
			}
			return &s
		}
	}
	t.Fatal("the module has no state machine")
	return nil
}

// TestEndpointFollowsHosts: the name leads to the hosts that are in service, and to none
// that auto scaling is about to end.
func TestEndpointFollowsHosts(t *testing.T) {
	t.Parallel()
	s := definition(t)
	type instance struct{ InstanceId, LifecycleState string }
	type group struct{ Instances []instance }
	for _, c := range []struct {
		name   string
		groups []group
		want   []string // addresses; none: the record stays as it is
	}{
		{"all", []group{{[]instance{{"1", "InService"}}}, {[]instance{{"2", "InService"}, {"3", "InService"}}}}, []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}},
		{"one", []group{{[]instance{{"1", "InService"}}}, {[]instance{}}}, []string{"10.0.0.1"}},
		{"some come and go", []group{{[]instance{{"1", "Terminating:Wait"}, {"2", "InService"}}}, {[]instance{{"3", "Pending"}}}}, []string{"10.0.0.2"}},
		{"none in service", []group{{[]instance{{"1", "Pending"}}}, {[]instance{}}}, nil},
		{"no groups", []group{}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			var written []any
			calls := s.run(t, func(call string, arguments any) any {
				switch call {
				case "describeAutoScalingGroups":
					return plain(t, map[string]any{"AutoScalingGroups": c.groups})
				case "describeInstances":
					var reservations []any
					for _, id := range arguments.(map[string]any)["InstanceIds"].([]any) {
						reservations = append(reservations, map[string]any{"Instances": []any{map[string]any{"InstanceId": id, "PrivateIpAddress": fmt.Sprint("10.0.0.", id)}}})
					}
					return map[string]any{"Reservations": reservations}
				case "changeResourceRecordSets":
					written = append(written, arguments)
				}
				return nil
			})
			if c.want == nil {
				if !slices.Equal(calls, []string{"describeAutoScalingGroups"}) {
					t.Errorf("calls: %q", calls)
				}
				return
			}
			var records []any
			for _, address := range c.want {
				records = append(records, map[string]any{"Value": address})
			}
			want := []any{map[string]any{"HostedZoneId": "Z1", "ChangeBatch": map[string]any{"Changes": []any{map[string]any{
				"Action": "UPSERT", "ResourceRecordSet": map[string]any{"Name": "db.shop.internal", "Type": "A", "Ttl": 10.0, "ResourceRecords": records},
			}}}}}
			if !reflect.DeepEqual(written, want) {
				t.Errorf("written: %v\nwant %v", written, want)
			}
		})
	}
}
