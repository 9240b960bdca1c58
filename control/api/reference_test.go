package api_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/redoubtdb/redoubt/control/api"
)

var update = flag.Bool("update", false, "rewrite "+referencePage)

const referencePage = "../../docs/reference/api.md"

// TestReferencePage fails when the API reference differs from what openapi.yaml and the route table generate.
func TestReferencePage(t *testing.T) {
	want := readOpenAPI(t).page()
	if *update {
		if err := os.WriteFile(referencePage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(referencePage); err != nil || string(got) != want {
		t.Errorf("%s is stale (%v): run go test ./control/api -run TestReferencePage -update", referencePage, err)
	}
}

// TestOpenAPIProblemTypes checks that the document lists every problem type with its status.
func TestOpenAPIProblemTypes(t *testing.T) {
	source, err := os.ReadFile("../wire/problem.go")
	if err != nil {
		t.Fatal(err)
	}
	find := func(pattern, text string) (found []string) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			found = append(found, m[1]+" "+m[2])
		}
		slices.Sort(found)
		return found
	}
	declared := find(`= "(/problems/[a-z-]+)"(?: +// (\d+))?`, string(source))
	described := find("`(/problems/[a-z-]+)` \\| (\\d+)", readOpenAPI(t).Components.Responses["Problem"].Description)
	if len(declared) == 0 || !slices.Equal(declared, described) {
		t.Errorf("declared: %q\ndescribed: %q", declared, described)
	}
}

// ordered is a YAML mapping in document order.
type ordered[T any] []named[T]

type named[T any] struct {
	name  string
	value T
}

func (o *ordered[T]) UnmarshalYAML(n *yaml.Node) error {
	for pair := range slices.Chunk(n.Content, 2) {
		entry := named[T]{name: pair[0].Value}
		if err := pair[1].Decode(&entry.value); err != nil {
			return err
		}
		*o = append(*o, entry)
	}
	return nil
}

// openAPI is the part of the document that the reference page shows.
type openAPI struct {
	Info       struct{ Description string }
	Paths      ordered[pathItem]
	Components struct {
		Parameters map[string]apiParameter
		Responses  map[string]apiBody
		Schemas    ordered[*apiSchema]
	}
}

type pathItem struct {
	Parameters                    []apiParameter
	Get, Post, Put, Patch, Delete *apiOperation
}

type apiOperation struct {
	Summary, Description string
	Parameters           []apiParameter
	RequestBody          *apiBody `yaml:"requestBody"`
	Responses            ordered[apiBody]
}

type apiParameter struct {
	Ref                   string `yaml:"$ref"`
	Name, In, Description string
	Schema                *apiSchema
}

type apiBody struct {
	Description string
	Required    bool
	Content     ordered[struct{ Schema *apiSchema }]
}

type apiSchema struct {
	Ref               string `yaml:"$ref"`
	Type, Description string
	Required          []string
	Properties        ordered[*apiSchema]
	Items             *apiSchema
	Values            *apiSchema     `yaml:"additionalProperties"`
	AllOf             []*apiSchema   `yaml:"allOf"`
	AnyOf             []*apiSchema   `yaml:"anyOf"`
	Keywords          map[string]any `yaml:",inline"`
}

func readOpenAPI(t *testing.T) *openAPI {
	t.Helper()
	b, err := os.ReadFile("openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var d openAPI
	if err := yaml.Unmarshal(b, &d); err != nil {
		t.Fatal(err)
	}
	return &d
}

func (d *openAPI) page() string {
	var index, routes, schemas strings.Builder
	roles := map[string]string{}
	for _, r := range api.Routes() {
		roles[r.Method+" "+r.Path] = cmp.Or(string(r.Role), "none")
	}
	for _, p := range d.Paths {
		item := p.value
		operations := ordered[*apiOperation]{{"GET", item.Get}, {"POST", item.Post}, {"PUT", item.Put}, {"PATCH", item.Patch}, {"DELETE", item.Delete}}
		for _, op := range operations {
			if op.value == nil {
				continue
			}
			route := op.name + " " + p.name
			fmt.Fprintf(&index, "| [`%s`](#%s) | %s | %s |\n", route, anchor(route), roles[route], op.value.Summary)
			fmt.Fprintf(&routes, "\n### %s\n\n%s. Minimum role: %s.\n\n", route, op.value.Summary, roles[route])
			d.writeOperation(&routes, op.value, item.Parameters)
		}
	}
	for _, s := range d.Components.Schemas {
		fmt.Fprintf(&schemas, "\n### %s\n", s.name)
		s.value.write(&schemas)
	}
	return "# Control plane API\n\n" +
		"<!-- Generated from control/api/openapi.yaml: go test ./control/api -run TestReferencePage -update -->\n\n" +
		"This page is generated from [openapi.yaml](../../control/api/openapi.yaml), which is also served at `/v1/openapi.json`.\n" +
		"[control/client](../../control/client) is the Go client.\n\n" +
		d.Info.Description +
		"\n## Errors\n\n" + d.Components.Responses["Problem"].Description +
		"\n## Routes\n\n| route | minimum role | purpose |\n|---|---|---|\n" + index.String() + routes.String() +
		"\n## Schemas\n" + schemas.String()
}

func (d *openAPI) writeOperation(w *strings.Builder, op *apiOperation, shared []apiParameter) {
	if op.Description != "" {
		fmt.Fprintf(w, "%s\n", op.Description)
	}
	for _, p := range slices.Concat(shared, op.Parameters) {
		if p.Ref != "" {
			p = d.Components.Parameters[path.Base(p.Ref)]
		}
		fmt.Fprintf(w, "- `%s` (%s, %s): %s\n", p.Name, p.In, p.Schema.typeName(), sentences(p.Description, p.Schema.constraints()))
	}
	if body := op.RequestBody; body != nil {
		label := "Request body"
		if !body.Required {
			label = "Optional request body"
		}
		fmt.Fprintf(w, "- %s: %s\n", label, body.Content[0].value.Schema.typeName())
	}
	for _, r := range op.Responses {
		if r.value.Description == "" {
			continue // a reference to Problem, which has its own section
		}
		body := ""
		if len(r.value.Content) > 0 {
			body = " (" + r.value.Content[0].value.Schema.typeName() + ")"
		}
		fmt.Fprintf(w, "- Response %s%s: %s\n", r.name, body, sentences(r.value.Description))
	}
}

func (s *apiSchema) write(w *strings.Builder) {
	about := []string{s.Description, s.constraints()}
	for _, base := range s.AllOf {
		about = append(about, "Has all fields of "+base.typeName())
	}
	if len(s.Properties) == 0 {
		about = slices.Insert(about, 0, "Type: "+s.typeName())
	}
	if text := sentences(about...); text != "" {
		fmt.Fprintf(w, "\n%s\n", text)
	}
	if len(s.Properties) > 0 {
		w.WriteString("\n| field | type | description |\n|---|---|---|\n")
	}
	for _, p := range s.Properties {
		required := ""
		if slices.Contains(s.Required, p.name) {
			required = "Required"
		}
		fmt.Fprintf(w, "| `%s` | %s | %s |\n", p.name, p.value.typeName(), sentences(required, p.value.Description, p.value.constraints()))
	}
}

func (s *apiSchema) typeName() string {
	switch {
	case s.Ref != "":
		return fmt.Sprintf("[%s](#%s)", path.Base(s.Ref), anchor(path.Base(s.Ref)))
	case len(s.AllOf) > 0: // outside components, only a page with its type of items
		return s.AllOf[0].typeName() + " of " + s.Properties[0].value.Items.typeName()
	case len(s.AnyOf) > 0:
		var names []string
		for _, alternative := range s.AnyOf {
			names = append(names, alternative.typeName())
		}
		return strings.Join(names, " or ")
	case s.Items != nil:
		return "array of " + s.Items.typeName()
	case s.Values != nil:
		return "map of " + s.Values.typeName()
	}
	return s.Type
}

// keywords are the JSON Schema keywords that the page shows, with their wording. %s is the value.
var keywords = ordered[string]{
	{"const", "always %s"}, {"enum", "one of %s"}, {"format", "format %s"}, {"pattern", "pattern %s"},
	{"minimum", "minimum %s"}, {"maximum", "maximum %s"}, {"minLength", "minimum length %s"}, {"maxLength", "maximum length %s"},
	{"minItems", "minimum items %s"}, {"maxItems", "maximum items %s"}, {"maxProperties", "maximum entries %s"},
	{"uniqueItems", "no duplicates"}, {"writeOnly", "write-only"}, {"default", "default %s"}, {"examples", "for example %s"},
}

func (s *apiSchema) constraints() string {
	var parts []string
	for _, k := range keywords {
		if v, ok := s.Keywords[k.name]; ok {
			parts = append(parts, strings.Replace(k.value, "%s", code(v), 1))
		}
	}
	if element := cmp.Or(s.Items, s.Values); element != nil && element.constraints() != "" {
		parts = append(parts, "each value: "+element.constraints())
	}
	return strings.Join(parts, "; ")
}

// code formats a value, or a list of values, as inline code.
func code(v any) string {
	list, ok := v.([]any)
	if !ok {
		return fmt.Sprintf("`%v`", v)
	}
	var parts []string
	for _, item := range list {
		parts = append(parts, code(item))
	}
	return strings.Join(parts, ", ")
}

// sentences joins the non-empty texts, each capitalised and with a full stop.
func sentences(texts ...string) string {
	var all []string
	for _, text := range texts {
		if text != "" {
			all = append(all, strings.ToUpper(text[:1])+text[1:]+".")
		}
	}
	return strings.Join(all, " ")
}

// anchor is the fragment that GitHub derives from a heading.
func anchor(heading string) string {
	return strings.NewReplacer(" ", "-", "/", "", "{", "", "}", "", ".", "").Replace(strings.ToLower(heading))
}
