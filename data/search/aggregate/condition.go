package aggregate

import (
	"errors"
	"slices"
)

// A Condition is the FILTER of an index. It is immutable.
//
// As in Redis, it differs from a FILTER step in two ways. A comparison with a missing property is false, and so is that
// property as an operand of && and ||. Any other error makes the whole condition false.
type Condition struct {
	Source     string
	Properties []string // that it reads

	evaluate expression
}

// maxConditionWork bounds one evaluation, which delays all clients. It is that of reading 16 MiB of strings.
const maxConditionWork = 1 << 19

// ErrConditionTooCostly is the only error of Condition.Holds.
var ErrConditionTooCostly = errors.New("the FILTER of an index may process 16 MiB for one document")

// ParseCondition compiles an expression.
func ParseCondition(source string) (_ *Condition, err error) {
	if len(source) > MaxExpressionSize {
		return nil, errorf("The expression exceeds the limit of %d bytes", MaxExpressionSize)
	}
	c := &Condition{Source: source}
	c.evaluate, err = parseExpression(source, func(name string) (int, error) {
		if !slices.Contains(c.Properties, name) {
			c.Properties = append(c.Properties, name)
		}
		return slices.Index(c.Properties, name), nil
	})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Holds evaluates the condition with a value for each of Properties. The outcome depends on nothing else.
func (c *Condition) Holds(values []Value) (bool, error) {
	v, err := c.evaluate(&run{condition: true, maxMemory: MaxMemory}, values)
	if errors.Is(err, ErrConditionTooCostly) {
		return false, err
	}
	return err == nil && v.truth(), nil
}

// falseIfMissing makes e false in a Condition if it fails for a missing property.
func falseIfMissing(e expression) expression {
	return func(r *run, columns []Value) (Value, error) {
		v, err := e(r, columns)
		if _, missing := err.(missingError); missing && r.condition {
			return boolean(false), nil
		}
		return v, err
	}
}

// failIfMissing keeps falseIfMissing from applying to a property that e computes with.
func failIfMissing(e expression) expression {
	return func(r *run, columns []Value) (Value, error) {
		v, err := e(r, columns)
		if _, missing := err.(missingError); missing && r.condition {
			err = Error(err.Error())
		}
		return v, err
	}
}
