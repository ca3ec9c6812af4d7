package main

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// streamed returns a copy of a file with only the messages of its bidirectional streams, and those
// that they contain. Nearly all traffic is in these. Encoders for all messages would be three times
// as much code.
func streamed(file *descriptorpb.FileDescriptorProto) *descriptorpb.FileDescriptorProto {
	file = proto.CloneOf(file)
	name := func(m *descriptorpb.DescriptorProto) string { return "." + file.GetPackage() + "." + m.GetName() }
	needed := map[string]bool{}
	var need func(typeName string)
	need = func(typeName string) {
		at := slices.IndexFunc(file.MessageType, func(m *descriptorpb.DescriptorProto) bool { return name(m) == typeName })
		if at < 0 || needed[typeName] {
			return
		}
		needed[typeName] = true
		for _, field := range file.MessageType[at].Field {
			need(field.GetTypeName())
		}
	}
	for _, service := range file.Service {
		for _, method := range service.Method {
			if method.GetClientStreaming() && method.GetServerStreaming() {
				need(method.GetInputType())
				need(method.GetOutputType())
			}
		}
	}
	file.MessageType = slices.DeleteFunc(file.MessageType, func(m *descriptorpb.DescriptorProto) bool { return !needed[name(m)] })
	file.Service, file.SourceCodeInfo = nil, nil
	return file
}
