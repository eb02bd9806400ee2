# SPDX-License-Identifier: Apache-2.0
"""Draws joins of sources with a ROW that has undeclared fields. They read only its declared ones, so Leat drops the others."""
import random

import fine
import producers
import queries
import sources
from relations import INT, ROW, TEXT, Column

NAME = "detail_"
UNDECLARED = ({}, {"more": 1}, {"N": "x", "inner": {"n": 9, "s": [1, {}]}})
JOINS = queries.interval_join, queries.source_lookup, queries.table_join


def draw_source(job, values, is_table):
    source = sources.draw_source(job.chance, job.new_name("s"), values, is_table, False, False)
    source.columns.append(Column(NAME, ROW))
    rows = [record["row"] for record in source.records if record["row"] is not None]
    for row, value in zip(rows, producers.values_of(source), strict=True):
        detail = job.chance.choice(fine.VALUES[ROW])
        row[NAME] = fine.completed(detail)
        value[NAME] = detail and job.chance.choice(UNDECLARED) | detail
    sources.load(job.database, source)
    return source


class Query(queries.Query):
    def pick(self, fits):
        return super().pick(lambda relation: relation.columns[-1].name == NAME and fits(relation))

    def columns_of(self, relation, alias=None):
        *others, row = super().columns_of(relation, alias)
        return [*others, Column(None, INT, f"{row.sql}.n"), Column(None, TEXT, f"{row.sql}.s")]


def add_joins(job, values, seed):
    """It has random numbers of its own, so that the rest of a seed does not depend on it."""
    chance, job.chance = job.chance, random.Random(f"row fields {seed}")
    own = [draw_source(job, values, is_table) for is_table in (False, True)]
    job.sources[:0] = job.relations[:0] = own
    for draw in job.chance.sample(JOINS, 2):
        job.add(draw, draw.__name__, Query)
    job.chance = chance
