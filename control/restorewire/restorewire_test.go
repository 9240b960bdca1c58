package restorewire

import (
	"reflect"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/jobs/restore"
)

// fill gives every field below v a distinct value that is not zero, so that a field that is not converted is noticed.
func fill(v reflect.Value, next *int64) {
	*next++
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1e9, *next).UTC()))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), next)
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), next)
	case v.Kind() == reflect.String:
		v.SetString("\xff" + string(rune('0'+*next)))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(*next).Convert(v.Type()))
	}
}

func TestEveryFieldIsConverted(t *testing.T) {
	var plan restore.Summary
	fill(reflect.ValueOf(&plan).Elem(), new(int64))
	if got, err := DecodePlan(EncodePlan(plan)); err != nil || !reflect.DeepEqual(got, plan) {
		t.Errorf("%+v became\n%+v, %v", plan, got, err)
	}
	var status restore.Status
	fill(reflect.ValueOf(&status).Elem(), new(int64))
	for _, status.State = range []restore.State{restore.Unfinished, restore.Finished, restore.Cancelled} {
		if got, err := DecodeStatus(EncodeStatus(status)); err != nil || !reflect.DeepEqual(got, status) {
			t.Errorf("%+v became\n%+v, %v", status, got, err)
		}
	}
}
