import pytest

from bot.core.hardware_id import HardwareId

UUID, OTHER = "e7b45c00-8909-11eb-8000-7cc255106afe", "e7b45c00-8909-11eb-8000-7cc255106b08"


@pytest.mark.parametrize(
    "uuid",
    [
        "",
        "Not Settable",
        "00000000-0000-0000-0000-000000000000",
        "FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF",
        "03000200-0400-0500-0006-000700080009",
        "00020003-0004-0005-0006-000700080009",
        "4C4C4544-0000-2010-8020-80C04F202020",
    ],
)
def test_placeholder_uuid_matches_nothing(uuid):
    assert HardwareId(uuid).identities == ()
    assert not HardwareId(uuid).matches(f"uuid:{uuid}")


@pytest.mark.parametrize(
    "serial",
    [" ", "N/A", "0000000", "0123456789", "1234567890", "To be filled by O.E.M.", "Default string", "A\x1b[2J1"],
)
def test_placeholder_serial_matches_nothing(serial):
    assert HardwareId(serial=serial).identities == ()
    assert not HardwareId(serial=serial).matches(f"serial:{serial}")


@pytest.mark.parametrize(
    "reported", [UUID.upper(), "005CB4E7-0989-EB11-8000-7CC255106AFE", "55106afe-7cc2-8000-eb11-0989005cb4e7"]
)
def test_uuid_matches_in_each_byte_order(reported):
    assert HardwareId(UUID).common_identity(HardwareId(reported)) == f"uuid:{UUID}"


def test_serial_counts_only_if_a_uuid_is_missing():
    node = HardwareId(UUID, "5q4q7y1")
    assert node.common_identity(HardwareId("", "5Q4Q7Y1 ")) == "serial:5Q4Q7Y1"
    assert node.common_identity(HardwareId(OTHER, "5Q4Q7Y1")) is None
    assert node.common_identity(HardwareId()) is None
