package plan

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sync"

	"github.com/holdfastdb/holdfast/internal/bounded"
)

// maxFileBytes limits what Decode reads. A typical plan is smaller than 100 KiB.
const maxFileBytes = 32 << 20

// Encode writes the plan as JSON that people can edit.
func (p *Plan) Encode(w io.Writer) error {
	compact, err := p.MarshalJSON()
	if err == nil {
		_, err = w.Write(indent(compact))
	}
	return err
}

// Decode reads and validates a plan.
func Decode(r io.Reader) (*Plan, error) {
	data, err := bounded.ReadJSON(r, maxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("reading a plan: %w", err)
	}
	p := new(Plan)
	if err := p.UnmarshalJSON(data); err != nil {
		return nil, fmt.Errorf("reading a plan: %w", err)
	}
	if err := p.Validate(); err != nil {
		return nil, err
	}
	p.Version = Version
	return p, nil
}

// fileFormat returns the struct type that plans are encoded as. It has the exported fields of Plan,
// and one field for each Section in place of Plan.sections. Restored stays raw JSON, so that
// decoding can reject deeper nesting before it descends.
var fileFormat = sync.OnceValue(func() reflect.Type {
	var fields []reflect.StructField
	for f := range reflect.TypeFor[Plan]().Fields() {
		switch {
		case f.Name == "sections":
			for s := range Workloads[section] {
				name, list := s.describe()
				tag := reflect.StructTag(fmt.Sprintf(`json:"%s,omitempty" section:"%[1]s"`, name))
				fields = append(fields, reflect.StructField{Name: fmt.Sprint("Section", len(fields)), Type: fileType(list), Tag: tag})
			}
		case f.Name == restoredField:
			fields = append(fields, reflect.StructField{Name: f.Name, Type: reflect.TypeFor[*json.RawMessage](), Tag: f.Tag})
		case f.IsExported():
			fields = append(fields, reflect.StructField{Name: f.Name, Type: fileType(f.Type), Tag: f.Tag})
		}
	}
	return reflect.StructOf(fields)
})

// sectionType returns the type of the list with a Section.Field.
func sectionType(field string) reflect.Type {
	for s := range Workloads[section] {
		if name, list := s.describe(); name == field {
			return list
		}
	}
	panic("plan: no workload has the section " + field)
}

const restoredField = "Restored"

var errRestoredTwice = errors.New("plan: a restored cluster cannot be restored into a third cluster")

// MarshalJSON implements json.Marshaler.
func (p *Plan) MarshalJSON() ([]byte, error) {
	file := reflect.New(fileFormat()).Elem()
	for f, value := range file.Fields() {
		switch name := f.Tag.Get("section"); {
		case name != "":
			if list, ok := p.sections[name]; ok {
				convert(value, reflect.ValueOf(list))
			}
		case f.Name != restoredField:
			convert(value, reflect.ValueOf(p).Elem().FieldByName(f.Name))
		case p.Restored != nil:
			restored, err := p.Restored.MarshalJSON()
			if err != nil {
				return nil, err
			}
			value.Set(reflect.ValueOf((*json.RawMessage)(&restored)))
		}
	}
	return json.Marshal(file.Addr().Interface())
}

// UnmarshalJSON implements json.Unmarshaler. It rejects unknown fields, but does not validate the
// plan.
func (p *Plan) UnmarshalJSON(data []byte) error { return p.unmarshal(data, false) }

func (p *Plan) unmarshal(data []byte, nested bool) error {
	file := reflect.New(fileFormat())
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(file.Interface()); err != nil {
		return err
	}
	*p = Plan{}
	for f, value := range file.Elem().Fields() {
		switch name := f.Tag.Get("section"); {
		case name != "":
			list := reflect.New(sectionType(name)).Elem()
			convert(list, value)
			p.setSection(name, list.Interface(), list.Len())
		case f.Name != restoredField:
			convert(reflect.ValueOf(p).Elem().FieldByName(f.Name), value)
		case value.IsNil():
		case nested:
			return errRestoredTwice
		default:
			p.Restored = new(Plan)
			if err := p.Restored.unmarshal(value.Elem().Bytes(), true); err != nil {
				return err
			}
		}
	}
	return nil
}
