//! Generates the peer protocol's messages and gRPC services from `store/proto/peer.proto`, without `protoc`.

use std::error::Error;

use tonic_build::manual::{Builder, Method, Service};

/// Fields generated as `Bytes`, so that decoding them does not copy.
const ZERO_COPY_FIELDS: [&str; 4] = [
    "Frame.body",
    "HelloRequest.token_sha256",
    "ForwardItem.proposal",
    "ForwardAnswer.answer",
];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=store/proto/peer.proto");
    prost_build::Config::new()
        .bytes(ZERO_COPY_FIELDS)
        // `ForwardItem` carries credentials, so it has a custom `Debug` that omits them.
        .skip_debug(["ForwardItem"])
        .service_generator(Box::new(GrpcServiceGenerator))
        .compile_fds(protox::compile(["peer.proto"], ["store/proto"])?)?;
    Ok(())
}

/// Generates each service's tonic client and server in a separate file.
struct GrpcServiceGenerator;

impl prost_build::ServiceGenerator for GrpcServiceGenerator {
    fn generate(&mut self, schema: prost_build::Service, _: &mut String) {
        let mut service = Service::builder().name(schema.name).package(schema.package);
        for rpc in schema.methods {
            let mut method = Method::builder()
                .name(rpc.name)
                .route_name(rpc.proto_name)
                .input_type(format!("crate::raft::wire::{}", rpc.input_type))
                .output_type(format!("crate::raft::wire::{}", rpc.output_type))
                .codec_path("tonic_prost::ProstCodec");
            if rpc.client_streaming {
                method = method.client_streaming();
            }
            if rpc.server_streaming {
                method = method.server_streaming();
            }
            service = service.method(method.build());
        }
        Builder::new().compile(&[service.build()]);
    }
}
