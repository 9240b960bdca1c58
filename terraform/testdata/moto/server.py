"""Serves moto on 127.0.0.1:PORT, with additions for the requests that it cannot handle."""

import copy
import json
import logging
import sys

import botocore.session
import cbor2
from moto.core.responses import ActionResult
from moto.ec2.models.instances import Instance, InstanceState
from moto.ec2.models.launch_templates import LaunchTemplateBackend
from moto.ec2.responses.instances import InstanceResponse
from moto.ec2.responses.monitoring import Monitoring
from moto.route53.responses import Route53
from moto.server import DomainDispatcherApplication, create_backend_app
from moto.stepfunctions.responses import StepFunctionResponse
from werkzeug import Client, Request, Response, run_simple

moto = DomainDispatcherApplication(create_backend_app)
cloudwatch = botocore.session.get_session().get_service_model("cloudwatch")
validate_disk = InstanceResponse._validate_block_device_mapping
create_template = LaunchTemplateBackend.create_launch_template
terminate = Instance.terminate
route53_flag = Route53._get_bool_param


def validate_disk_with_default_size(mapping):
    """EC2 takes the size of a root disk from the image, but moto requires one."""
    mapping["Ebs"].setdefault("VolumeSize", 8)
    validate_disk(mapping)


def create_template_as_given(backend, name, description, data, tags):
    """moto adds a template's own tags to its data. Allowing that difference would hide real ones."""
    data["TagSpecifications"] = [spec for spec in data["TagSpecifications"] if spec["ResourceType"] != "launch-template"]
    return create_template(backend, name, description, data, tags)


def terminate_and_detach(instance: Instance) -> InstanceState:
    """EC2 detaches the network interfaces that outlive an instance. moto keeps them attached, and so refuses to delete them."""
    state = terminate(instance)
    for index, interface in instance.nics.items():
        if not interface.delete_on_termination and interface.instance is instance:
            instance.nics[index] = copy.copy(interface)  # moto needs one to describe the instance
            interface.instance, interface.attachment_id, interface.status = None, None, "available"
    return state


def private_with_vpc(response: Route53, name: str, default: bool | None = None) -> bool | None:
    """Route 53 makes a zone private if the request names a VPC, but moto needs a flag that the provider omits."""
    if name == "HostedZoneConfig.PrivateZone":
        default = bool(response._get_param("VPC.VPCId"))
    return route53_flag(response, name, default)


def always(result):
    """Stands in for an operation that moto lacks, without checking the request."""
    return lambda _: ActionResult(result)


def typed(value, shape):
    """Restores the types that CBOR distinguishes and JSON does not."""
    match shape.type_name:
        case "structure":
            return {name: typed(item, shape.members[name]) for name, item in value.items()}
        case "list":
            return [typed(item, shape.member) for item in value]
        case "timestamp":
            return cbor2.CBORTag(1, value)
        case "double":
            return float(value)
    return value


@Request.application
def application(request):
    """The provider speaks CBOR to CloudWatch, which moto serves only in other protocols."""
    if request.headers.get("Smithy-Protocol") != "rpc-v2-cbor":
        return moto
    _, _, service, _, operation = request.path.split("/")
    reply = Client(moto).post(
        "/",
        data=json.dumps(cbor2.loads(request.get_data())),
        content_type="application/x-amz-json-1.0",
        headers={"Authorization": request.headers["Authorization"], "X-Amz-Target": f"{service}.{operation}"},
    )
    body = json.loads(reply.get_data() or "{}")
    shape = cloudwatch.operation_model(operation).output_shape
    if reply.status_code == 200 and shape:
        body = typed(body, shape)
    return Response(cbor2.dumps(body), reply.status_code, {"Smithy-Protocol": "rpc-v2-cbor"}, "application/cbor")


InstanceResponse._validate_block_device_mapping = staticmethod(validate_disk_with_default_size)
Instance.terminate = terminate_and_detach
LaunchTemplateBackend.create_launch_template = create_template_as_given
Route53._get_bool_param = private_with_vpc
StepFunctionResponse.validate_state_machine_definition = always({"result": "OK", "diagnostics": []})
StepFunctionResponse.list_state_machine_versions = always({"stateMachineVersions": []})
Monitoring.monitor_instances = always({})
sys.tracebacklimit = 0
logging.getLogger("werkzeug").setLevel(logging.ERROR)
run_simple("127.0.0.1", int(sys.argv[1]), application)  # one request at a time: moto is not thread-safe
