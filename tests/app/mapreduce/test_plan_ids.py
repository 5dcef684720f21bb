"""These tests check the formats of the records that belong to one plan of a job."""

import pytest

from app.mapreduce.records import Done, Offer

FORMAT_2 = [
    (Offer, b'{"format":2,"job":"j","code":"c","phase":"p","round":0,"input":"i","left":[0]}'),
    (
        Done,
        (
            b'{"format":2,"by":"w","attempt":1,"inline":"","file":null,"size":0,"crc32":0,"error":null,'
            b'"damaged":null}'
        ),
    ),
]


@pytest.mark.parametrize(("kind", "data"), FORMAT_2)
def test_a_record_of_format_2_belongs_to_the_first_plan(kind, data):
    assert kind.from_bytes(data).plan_id == ""


@pytest.mark.parametrize("plan_id", ["", "7.1f"])
@pytest.mark.parametrize(("kind", "data"), FORMAT_2)
def test_a_record_is_written_in_format_3(kind, data, plan_id):
    record = kind.from_bytes(data).model_copy(update={"plan_id": plan_id})
    assert record.to_bytes().startswith(b'{"format":3,')
    assert kind.from_bytes(record.to_bytes()) == record
